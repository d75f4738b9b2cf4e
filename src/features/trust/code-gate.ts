/** The gate of a node with `modules.trusted`. Only a node that has the key loads this file. */

import { SignedCode } from '../../distributed/trust/signatures/signed-code.ts'
import type { GatedNode, SignedFiles, SigningConfig } from '../../node/base/code-source.ts'
import { HostDisk } from '../../stack/machine/disk.ts'

export function openGate(config: SigningConfig, directory: string, node: GatedNode | null): SignedCode {
  if (node === null) return new SignedCode(config, directory, new HostDisk(null), null)
  const { runtime, disk, audit } = node
  if (audit === null) return new SignedCode(config, directory, disk, null)
  return new SignedCode(config, directory, disk, ({ file, keyId, claims, digest }: SignedFiles): void => {
    audit({
      action: 'code.verified',
      detail: { file, key: keyId, name: claims.name, version: claims.version, digest },
    })
    const { version = 'none', check = 'unknown' } = claims
    runtime.event('info', 'code.verified', `${file}: key ${keyId}, version ${version}, check: ${check}`)
    runtime.watcher?.mark({
      kind: 'trust',
      text: `accepts the signature of key ${keyId} on ${file}, version ${version}`,
    })
  })
}
