/** The names of a cluster's keys, which `store/protocol/presence.ts` also knows, and the rules for valid names. */
import { StackError } from '../../stack/base/errors.ts'
import { NAME_BYTES } from './member-types.ts'

/** Longest name of a piece of work. */
const PIECE_NAME_BYTES = 255

export interface ClusterKeys {
  /** Prefix of all keys. */
  readonly prefix: string
  readonly view: string
  readonly here: (member: string) => string
  readonly heartbeat: (member: string) => string
  readonly drops: (member: string) => string
  /**
   * Exists while a service cannot work. Its value is `1 INCARNATION SENTENCE`, where 1 is the format's version.
   * @param service - MEMBER/KIND
   */
  readonly problem: (service: string) => string
  /** @param piece - GROUP/NAME */
  readonly work: (piece: string) => string
}

/** Key prefix of all clusters in a store. */
export const CLUSTERS = 'member/'

export function clusterKeys(cluster: string): ClusterKeys {
  const prefix = `${CLUSTERS}${cluster}/`
  const keyIn =
    (folder: string) =>
    (name: string): string =>
      prefix + folder + name
  return {
    prefix,
    view: `${prefix}view`,
    here: keyIn('here/'),
    heartbeat: keyIn('pulse/'),
    drops: keyIn('drops/'),
    problem: keyIn('trouble/'),
    work: keyIn('work/'),
  }
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkName(name: unknown, noun: string): asserts name is string {
  check(name, noun, NAME_BYTES)
  if (name.includes('/'))
    throw new StackError('ERR_BAD_ARGUMENT', `the name of a ${noun} has no slash, and "${name}" has one`)
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkPieceName(name: unknown): asserts name is string {
  check(name, 'piece of work', PIECE_NAME_BYTES)
}

function check(name: unknown, noun: string, max: number): asserts name is string {
  if (typeof name !== 'string' || name === '' || Buffer.byteLength(name) > max)
    throw new StackError('ERR_BAD_ARGUMENT', `a ${noun} needs a name of 1 to ${max} bytes`)
}
