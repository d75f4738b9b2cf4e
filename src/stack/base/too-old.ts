/** Running processes work only with those of the previous release. This is the refusal of an older one. */
import { StackError } from './errors.ts'

/** Raise it when you delete code that only the processes of this release need. */
export const OLDEST_PEER = '0.7.0'

export const UPGRADE_HINT = `upgrade one release at a time: this one works with ${OLDEST_PEER} and later`

export const tooOldText = (peer: string, version?: string): string =>
  `${peer} runs a release of Putnext that is too old${version === undefined ? '' : ` (${version})`}`

export class PeerTooOldError extends StackError {
  /** @param peer - as in "the node web1" */
  constructor(peer: string, version?: string, hint: string = UPGRADE_HINT) {
    super('ERR_NOT_SUPPORTED', tooOldText(peer, version), { hint })
  }
}

/** Orders releases by their first two numbers. It is NaN for any other text. */
function versionRank(version: string): number {
  const [, major, minor] = /^(\d+)\.(\d+)\./.exec(version) ?? []
  return Number(major) * 1_000 + Number(minor)
}

export const isTooOld = (version: string): boolean => versionRank(version) < versionRank(OLDEST_PEER)
