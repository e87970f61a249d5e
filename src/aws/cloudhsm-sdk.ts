// Loads the SDK of CloudHSM on first use, so that a command that doesn't call it starts sooner.

type CloudHsmSdk = typeof import('@aws-sdk/client-cloudhsm-v2')

let sdk: Promise<CloudHsmSdk> | undefined

/**
 * Loads the SDK of CloudHSM. Only the first call can take real time, so tests make that call before
 * their virtual clock runs. If Node has a loader hook, each `import()` waits for another thread,
 * even for a module that is already loaded.
 */
export async function loadCloudHsmSdk(): Promise<CloudHsmSdk> {
  sdk ??= import('@aws-sdk/client-cloudhsm-v2')
  return sdk
}
