/** How a program backs up, rescues and restores a state machine. */
import type { Disk } from '../../../stack/machine/disk.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { checkOptions, requireArgument } from '../../store/client/arguments.ts'
import { randomId } from '../../store/replication/random-id.ts'
import { linkToMember } from '../client/link.ts'
import type { StateMachine } from '../definition.ts'
import { STATE_MACHINE_PORT } from '../port.ts'
import { type StateMachineRescue, saveSurvivor } from './survivor.ts'
import { type BackupTransfer, loadGroup, saveGroup } from './transfer.ts'

/** Options of `saveStateMachine`. */
export interface StateMachineSaveOptions {
  /** Name or address of a member. The leader is learned from it. */
  readonly address: string
  /** The port there. Default: 7386. */
  readonly port?: number | undefined
  /** Path of the backup. */
  readonly file: string
  /** Gives up before the next call to the group. */
  readonly signal?: AbortSignal | undefined
}

/** Options of `loadStateMachine`. */
export interface StateMachineLoadOptions extends StateMachineSaveOptions {
  /** Also restores a group that has run commands, whose state is then lost. */
  readonly replace?: boolean | undefined
}

const KEYS = ['address', 'port', 'file', 'signal']

const diskOf = (host: SocketHost): Disk =>
  (host as { disk?: Disk }).disk ?? new HostMachine().beginLife().disk

/** @param needed - the options that must be texts @returns the machine's name */
function check(
  call: string,
  machine: StateMachine | string,
  options: object,
  needed: readonly string[],
): string {
  const name = typeof machine === 'string' ? machine : machine?.name
  requireArgument(
    typeof name === 'string',
    `${call} needs a definition or a name`,
    'pass it before the options',
  )
  for (const key of needed) {
    const value = (options as Record<string, unknown> | undefined)?.[key]
    requireArgument(
      typeof value === 'string' && value !== '',
      `${call} needs the option ${key}`,
      'give it as a string',
    )
  }
  return name
}

async function withGroup(
  host: SocketHost,
  machine: string,
  { address, port = STATE_MACHINE_PORT, file, signal }: StateMachineSaveOptions,
  action: (transfer: BackupTransfer) => Promise<void>,
): Promise<void> {
  const { clock, identity } = host.runtime
  signal?.throwIfAborted()
  const link = await linkToMember(host, machine, { address, port })
  const leaderLink = {
    call: link.call.bind(link),
    backOff: () => link.backOff(),
    nowMs: () => clock.now() / 1_000,
  }
  try {
    await action({
      machine,
      disk: diskOf(host),
      path: file,
      link: leaderLink,
      signal,
      newId: () => randomId(identity),
    })
  } finally {
    link.close()
  }
}

/**
 * Backs up a running group to a new file, as `putnext kv save --machine` does. The backup has every command that was
 * acknowledged before the call, and gets its name only when it is complete. With `trust`, the caller must be a node or
 * an administrator.
 * @param machine - its definition, or its name
 * @throws StackError `ERR_ALREADY` if the file exists; `ERR_ACCESS`; `ERR_BUSY` after 30 seconds without a leader
 */
export async function saveStateMachine(
  host: SocketHost,
  machine: StateMachine | string,
  options: StateMachineSaveOptions,
): Promise<void> {
  const call = 'saveStateMachine()'
  const name = check(call, machine, options, ['address', 'file'])
  checkOptions(call, options, KEYS)
  await withGroup(host, name, options, saveGroup)
}

/**
 * Restores a backup into a running group, as `putnext kv load --machine` does. Start the members with new directories
 * first. The state is replaced at once or not at all, and a backup of an earlier version is migrated. With `trust`, the
 * caller must be a node or an administrator.
 * @param machine - its definition, or its name
 * @throws StackError `ERR_ALREADY` if the group has run commands; `ERR_CONFLICT` for the backup of another machine;
 * `ERR_NOT_SUPPORTED` if the members' definition cannot run it; `ERR_DAMAGED`; `ERR_ACCESS`
 */
export async function loadStateMachine(
  host: SocketHost,
  machine: StateMachine | string,
  options: StateMachineLoadOptions,
): Promise<void> {
  const call = 'loadStateMachine()'
  const name = check(call, machine, options, ['address', 'file'])
  checkOptions(call, options, [...KEYS, 'replace'])
  const { replace = false } = options
  requireArgument(
    typeof replace === 'boolean',
    `${call}: replace must be true or false`,
    'leave it out for a new group',
  )
  await withGroup(host, name, options, transfer => loadGroup(transfer, replace))
}

/**
 * Makes a backup from the directory of one stopped member, as `putnext kv save --survivor --machine` does, and leaves
 * the directory unchanged. **The backup may lack acknowledged commands, and have some that were never committed.**
 * @param machine - its definition, or its name
 * @throws StackError `ERR_ALREADY` if the file exists; `ERR_CONFLICT` if the directory has other data; `ERR_DAMAGED`
 */
export async function rescueStateMachine(
  host: SocketHost,
  machine: StateMachine | string,
  options: { readonly directory: string; readonly file: string },
): Promise<StateMachineRescue> {
  const call = 'rescueStateMachine()'
  const name = check(call, machine, options, ['directory', 'file'])
  checkOptions(call, options, ['directory', 'file'])
  return saveSurvivor(diskOf(host), options.directory, name, options.file)
}
