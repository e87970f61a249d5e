/** What is wrong with a file or a folder. `faultOf` makes it from what was thrown. */
export type FileFault =
  | { readonly errno: string; readonly syscall: string }
  | { readonly unusable: string; readonly isWritten: boolean }

/** The problems of this host's files and folders. */
export type HostProblem = never

/** The notices of this host's files and folders. */
export type HostNotice = never
