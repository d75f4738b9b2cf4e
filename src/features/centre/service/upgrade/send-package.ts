/** The client's side of `upgrade.start`. */
import type { SignedPackage } from '../package/release.ts'
import { ARCHIVE_CHUNK_BYTES, type UpgradeStarted } from './answers.ts'
import type { UpgradeOptions } from './upgrade.ts'

export type UpgradeRequest = { readonly [Key in keyof UpgradeOptions]?: UpgradeOptions[Key] | undefined } & {
  readonly isOlderAllowed?: boolean
}

/** Sends a package in chunks, and starts its upgrade. @param call - runs a command on the active centre */
export async function sendPackage(
  call: (command: string, request: unknown) => Promise<unknown>,
  { release, archive }: SignedPackage,
  options: UpgradeRequest = {},
): Promise<UpgradeStarted> {
  const { name, version, digest, bytes, signature } = release
  for (let index = 0; index * ARCHIVE_CHUNK_BYTES < bytes; index++) {
    const chunk = archive.subarray(index * ARCHIVE_CHUNK_BYTES, (index + 1) * ARCHIVE_CHUNK_BYTES)
    await call('upgrade.upload', { digest, index, base64: Buffer.from(chunk).toString('base64') })
  }
  // Name and version are for the audit entry. The centre compares them with the archive.
  return (await call('upgrade.start', {
    name,
    version,
    digest,
    bytes,
    signature,
    ...options,
  })) as UpgradeStarted
}
