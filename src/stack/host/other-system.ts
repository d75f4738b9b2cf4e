/** The advice for a user whose system is not Linux. */

/** The hint of an error that says that something needs Linux. */
export const linuxHint = (): string =>
  process.platform === 'win32'
    ? 'use WSL 2'
    : 'use a Linux container or virtual machine; docs/install.md says how'
