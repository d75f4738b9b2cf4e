/** The credentials of a running node: checked at its start, and read again when their files are replaced. */

import { statSync } from 'node:fs'
import type { StackError } from '../../../stack/base/errors.ts'
import { isPem } from '../../../stack/base/text/pem.ts'
import { timeText } from '../../../stack/base/text/quantities.ts'
import { after, seconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { type Certificate, quoteHolder } from './certificate.ts'
import { checkUse, trustedPath, validityError } from './chain.ts'
import { applyRevocationFile, type CredentialFiles, readCertificates, readKeyHolder } from './files.ts'
import { HeldCredentials } from './held-credentials.ts'
import { certifiedKeyOf } from './issue.ts'

/** Polling also notices swapped symbolic links and files on NFS, which inotify misses. */
export const FILE_POLL_SECONDS = 2

type OwnFiles = CredentialFiles & { readonly certificate: string }

const errorWithHint = (error: unknown): string => {
  const { message, hint } = error as StackError
  return hint === undefined ? message : `${message}; ${hint}`
}

/** Reads the roots and the own key, and refuses a chain that peers with these roots could never accept. */
function readOwn(files: OwnFiles, nowMs: number) {
  const roots = readCertificates(files.root)
  const holder = readKeyHolder(files.certificate, files.key)
  const path = trustedPath(holder.chain, roots, nowMs)
  checkUse(path, path[0]!.purposes?.includes('server') === false ? 'client' : 'server')
  return {
    roots,
    own: certifiedKeyOf(holder),
    leaf: path[0] as Certificate,
    lapse: validityError(path, nowMs),
  }
}

/**
 * A certificate that is not valid now only causes a warning: the node must run to renew it or to notice a new file.
 * @throws StackError
 */
export function readOwnCredentials(files: OwnFiles, runtime: Runtime): HeldCredentials {
  const { roots, own, lapse } = readOwn(files, runtime.wallMs())
  const credentials = new HeldCredentials({ roots, own, wallMs: runtime.wallMs })
  if (files.revoked !== undefined) applyRevocationFile(credentials, files.revoked)
  if (lapse !== null) runtime.event('warn', 'trust.invalid', errorWithHint(lapse))
  return credentials
}

function fileStamp(source: string | undefined): string {
  if (source === undefined || isPem(source)) return ''
  try {
    const { ino, size, ctimeMs } = statSync(source)
    return `${ino} ${size} ${ctimeMs}`
  } catch {
    return 'missing'
  }
}

/** Follows the files until the runtime ends. While they are unusable, the credentials stay as they are. */
export function watchCredentials(credentials: HeldCredentials, files: OwnFiles, runtime: Runtime): void {
  const reloadOwn = (): void => {
    const { roots, own, leaf, lapse } = readOwn(files, runtime.wallMs())
    if (lapse !== null) throw lapse
    credentials.replaceRoots(roots)
    if (own.chain !== credentials.own?.chain) credentials.own = own
    runtime.event(
      'info',
      'trust.reloaded',
      `${quoteHolder(leaf)} is certified until ${timeText(leaf.untilMs)}`,
    )
  }
  const reloadRevoked = (): void => {
    applyRevocationFile(credentials, files.revoked!)
    runtime.event('info', 'trust.reloaded', `revocations of ${files.revoked}`)
  }
  const polls = [
    poller([files.root, files.certificate, files.key], reloadOwn, runtime),
    poller([files.revoked], reloadRevoked, runtime),
  ]
  const arm = (): void => runtime.timers.arm(timer, after(runtime.clock.now(), seconds(FILE_POLL_SECONDS)))
  const timer = new Timer(() => {
    for (const poll of polls) poll()
    arm()
  })
  if (Object.values(files).some(source => fileStamp(source) !== '')) arm()
  runtime.ends.add(() => runtime.timers.cancel(timer))
}

/** @returns a function that reloads after a change, and keeps trying until that succeeds */
function poller(sources: readonly (string | undefined)[], reload: () => void, runtime: Runtime): () => void {
  const stampNow = () => sources.map(fileStamp).join()
  let seen = stampNow()
  let failures = 0
  return () => {
    const stamp = stampNow()
    if (stamp === seen && failures === 0) return
    if (stamp !== seen) failures = 0
    seen = stamp
    try {
      reload()
      failures = 0
    } catch (error) {
      // After the first failure, an administrator may still be replacing the second file.
      if (++failures === 2) runtime.event('warn', 'trust.not-reloaded', errorWithHint(error))
    }
  }
}
