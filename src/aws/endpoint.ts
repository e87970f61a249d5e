/** Whether clusters are reported by a simulator: it is on a loopback address, and every other endpoint is a way to AWS. */
export const isSimulator = (endpointUrl: string | undefined): endpointUrl is string =>
  endpointUrl !== undefined &&
  URL.canParse(endpointUrl) &&
  /^(127\.|localhost$|\[::1\]$)/.test(new URL(endpointUrl).hostname)
