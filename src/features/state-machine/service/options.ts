/** The keys of a replicated state machine, in node files and lab files. */

import * as v from 'valibot'
import { STATE_MACHINE_PORT } from '../../../distributed/state-machine/port.ts'
import { byName, directoryOption, from, kernelKeys, portOption } from '../../../node/services/options.ts'
import { electionMsOption, snapshotBytesOption } from '../../store/service/store/group-options.ts'

const MACHINES_MAX = 64
/** Most names in one list of members. */
const LISTED_MAX = 16

export const moduleOption = v.pipe(
  v.string('must be a file or a package'),
  v.nonEmpty('must be a file or a package'),
  v.description(
    'File or package whose default export comes from defineStateMachine. A path is relative to this file',
  ),
)

export const memberList = (text: string) =>
  v.pipe(
    v.array(v.pipe(v.string('must be a name or an address'), v.nonEmpty('must be a name or an address'))),
    v.minLength(1, 'must list at least one'),
    v.maxLength(LISTED_MAX, `must list at most ${LISTED_MAX}`),
    v.check(all => new Set(all).size === all.length, 'must list each only once'),
    v.description(text),
  )

/** The keys that mean the same in both kinds of files. */
export const groupKeys = {
  port: portOption(
    STATE_MACHINE_PORT,
    `TCP port (${STATE_MACHINE_PORT}). Each machine of a node needs its own`,
  ),
  electionMs: electionMsOption,
  snapshotBytes: snapshotBytesOption('Log size that triggers a snapshot, as for the store'),
  from,
  ...kernelKeys,
}

export const machinesByName = <Input, Entry>(
  entry: v.GenericSchema<Input, Entry>,
): v.GenericSchema<Record<string, Input>, Record<string, Entry>> =>
  v.pipe(
    byName(
      v.pipe(
        v.string(),
        v.regex(/^[a-z][a-z0-9-]{0,31}$/, 'has 1 to 32 lower-case letters, digits and hyphens'),
      ),
      entry,
    ),
    v.check(map => Object.keys(map).length <= MACHINES_MAX, `at most ${MACHINES_MAX} state machines`),
  ) as never

export const machineEntry = v.strictObject({
  module: v.optional(moduleOption),
  directory: v.optional(directoryOption('Data directory, relative to this file. It is created if missing')),
  members: v.optional(
    memberList(
      'Names or addresses of the first members, which bootstrap the group. A node that is not listed waits ' +
        'for "putnext cluster add". With only members and port, the node calls the machine and does not run it',
    ),
  ),
  ...groupKeys,
})

/** An entry of `services.stateMachines`. */
export type StateMachineEntry = v.InferOutput<typeof machineEntry>
export type StateMachineEntries = Readonly<Record<string, StateMachineEntry>>

/** The machines that a node runs. It only calls the others. Takes the unchecked entries of a lab file too. */
export const localMachines = (all: StateMachineEntries): [name: string, entry: StateMachineEntry][] =>
  Object.entries(all).filter(([, entry]) => entry?.module !== undefined)
