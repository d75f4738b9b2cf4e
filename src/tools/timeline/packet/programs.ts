/** Names of ONC RPC programs and their procedures. A test compares them with the `.x` files. */

interface ProgramNames {
  readonly name: string
  /** By number, from 0. */
  readonly procedures: readonly string[]
}

/** @param procedures - from number 1 on; `-` for a number without a procedure */
const program = (name: string, procedures: string): ProgramNames => ({
  name,
  procedures: ['null', ...procedures.split(/\s+/)],
})

export const RAFT_PROGRAM = 0x2070_6e02
export const ELECTION_PROGRAM = 0x2070_6e03
export const MACHINE_PROGRAM = 0x2070_6e12
const RPCBIND_PROGRAM = 100_000

const PORTMAP = program('rpcbind', 'set unset getport dump callit')
const PROGRAMS: ReadonlyMap<number, ProgramNames> = new Map([
  [
    RPCBIND_PROGRAM,
    program(
      'rpcbind',
      'set unset getaddr dump callit gettime uaddr2taddr taddr2uaddr getversaddr indirect getaddrlist getstat',
    ),
  ],
  [
    100_003,
    program(
      'NFS',
      `getattr setattr lookup access readlink read write create mkdir symlink mknod remove rmdir rename link readdir
      readdirplus fsstat fsinfo pathconf commit`,
    ),
  ],
  [100_005, program('mount', 'mnt dump umnt umntall export')],
  [100_021, program('NFS locks', 'test lock cancel unlock granted')],
  [100_024, program('status', '- - - - - notify')],
  [100_227, program('NFS ACL', 'get set')],
  [
    0x2070_6e01,
    program(
      'store',
      `txn grant renew release compact changes status together prepare check decide outcome open_txns leases revoke
      site among leader members found change_members change_all lease grant_as jump people change_people
      predecessors succeed introduce joint conclude savepoints`,
    ),
  ],
  [RAFT_PROGRAM, program('Raft', 'send snapshot_chunk level')],
  [ELECTION_PROGRAM, program('election', 'send call progress')],
  [0x2070_6e04, program('witness', 'ask')],
  [
    0x2070_6e05,
    program(
      'jobs',
      'submit list show cancel output put get copy request earlier earlier_output find cluster survey survey_one',
    ),
  ],
  [0x2070_6e07, program('NFS cache', 'begin hold listen end')],
  [0x2070_6e08, program('MapReduce', 'hello run fetch forget')],
  [0x2070_6e0c, program('objects', 'hold release')],
  [0x2070_6e10, program('centre', 'follow fetch')],
  [0x2070_6e11, program('commands', 'ask change')],
  [0x2070_6e13, program('member', 'prove')],
  [
    MACHINE_PROGRAM,
    program(
      'state machine',
      `describe open_session commands queries close_session report capabilities clock await_change cancel_wait -
      stopping timed_queries - - - - leader members found change_members save load`,
    ),
  ],
])

/** Numbers stand for names that are not known. */
export function procedureNames(
  program: number,
  version: number,
  procedure: number,
): { program: string; procedure: string } {
  const known = program === RPCBIND_PROGRAM && version === 2 ? PORTMAP : PROGRAMS.get(program)
  const name = procedure === 0 ? 'null' : (known?.procedures[procedure] ?? '-')
  return {
    program: known?.name ?? `RPC ${program < 0x2000_0000 ? program : `0x${program.toString(16)}`}`,
    procedure: name === '-' ? `procedure ${procedure}` : name.replaceAll('_', ' '),
  }
}
