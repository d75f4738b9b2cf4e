/** RPC programs that can be given by name (rpc(5), assigned by IANA). */

import { RPCBIND_PROGRAM } from './well-known.ts'

/** Well-known programs, by number. The first name is the usual one. */
const PROGRAMS: readonly (readonly [number: number, ...names: string[]])[] = [
  [RPCBIND_PROGRAM, 'rpcbind', 'portmapper', 'portmap', 'sunrpc'],
  [100_001, 'rstatd', 'rstat'],
  [100_002, 'rusersd', 'rusers'],
  [100_003, 'nfs', 'nfsprog'],
  [100_004, 'ypserv', 'ypprog'],
  [100_005, 'mountd', 'mount'],
  [100_011, 'rquotad', 'rquotaprog'],
  [100_012, 'sprayd', 'spray'],
  [100_017, 'rexd', 'rex'],
  [100_021, 'nlockmgr'],
  [100_024, 'status'],
  [100_026, 'bootparam'],
  [100_227, 'nfs_acl'],
]

/** The usual name of each well-known program. */
export const programNames = (): string[] => PROGRAMS.map(([, name]) => name!)

/** @returns null for an unknown program */
export function programName(program: number): string | null {
  return PROGRAMS.find(([number]) => number === program)?.[1] ?? null
}

/** @returns null if no program has this name */
export function programNumber(name: string): number | null {
  return PROGRAMS.find(([, ...names]) => names.includes(name))?.[0] ?? null
}
