/** The typed client of a replicated state machine. */
import { pause } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { keepaliveOf, type SocketHost } from '../../../stack/socket/host.ts'
import { lookupOf } from '../../../stack/socket/lookup.ts'
import { checkOptions, requireArgument } from '../../store/client/arguments.ts'
import type { MemberAddress } from '../../store/client/identity.ts'
import { checkNames, configuredMembers, parseMemberAddresses } from '../addresses.ts'
import { encodeArgument, encodingError, readReply, resultReply, withOutcome } from '../calls.ts'
import {
  isStateMachine,
  type StateMachine,
  type StateMachineCalls,
  type StateMachineChange,
} from '../definition.ts'
import { STATE_MACHINE_PORT } from '../port.ts'
import { CallQueue } from './call-queue.ts'
import { AwaitedChanges } from './changes.ts'
import { callError, cancelled, timedOut, toCallFailure } from './failure.ts'
import { LazyLink } from './lazy-link.ts'
import { type CallLink, type LeaderSearch, linkToLeader, type MachineLink } from './link.ts'
import { ClientSession } from './session.ts'

const TIMEOUT_MS = 30_000
/** As for Node's timers. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1
const CALL_OPTIONS = ['signal', 'timeoutMs']
const QUERY_OPTIONS = [...CALL_OPTIONS, 'changedFrom']
const CONNECT_OPTIONS = ['members', 'port', ...CALL_OPTIONS]

/** Options of {@link connectStateMachine}. */
export interface StateMachineConnectOptions {
  /**
   * Names or addresses of some members, each perhaps with a port. The client learns the others from them. Default: the
   * members that the node's file lists for this machine, or else the hosts that have the machine's name. Set it outside
   * a lab, because DNS might answer that name with another group.
   */
  readonly members?: readonly string[]
  /** Port of the members that are listed without one. Default: 7386. */
  readonly port?: number
  /** How long connecting and each call may take, in ms. Default: 30 seconds. */
  readonly timeoutMs?: number
  /** Gives up connecting. It has no effect on later calls. */
  readonly signal?: AbortSignal
}

/** The second parameter of a command or query. */
export interface StateMachineCallOptions {
  /** Ends the wait. The error's `outcome` says whether the command may still take effect. */
  readonly signal?: AbortSignal
  /** How long this call may take, in ms. Default: the client's `timeoutMs`; no limit with `changedFrom`. */
  readonly timeoutMs?: number
}

/**
 * A method for each command and query of a machine. The client keeps its program running until `close`, which ends the
 * calls in progress.
 *
 * Calls of one turn of the event loop share a request, and a client has one request for commands in progress at a time.
 * These limits apply:
 * - An argument or a result above 1 MiB fails with `ERR_MSG_TOO_LONG`. If it was the result, the command has had its
 *   effect.
 * - A client waits for at most 65,536 calls, or 256 MiB of arguments. It refuses further calls with `ERR_BUSY`.
 * - A leader accepts 1,024 requests and 16 MiB at a time from one address. Clients repeat the others.
 * - A group keeps 16,384 sessions, one for each client, which may be idle for an hour. Beyond that, the session that
 *   was idle longest ends, and the outcome of its open calls is unknown.
 * - A group keeps 64 MiB of replies for retries. Beyond that, the outcome of a retried call may be unknown.
 */
export type StateMachineClient<Machine extends StateMachine = StateMachine> = StateMachineCalls<
  Machine,
  StateMachineCallOptions
> & { close(): Promise<void> } & AsyncDisposable

/**
 * Connects to a replicated state machine, and waits until it has a leader. The client follows the leader through
 * failovers, and each command takes effect at most once. See docs/distributed/state-machine.md#calls.
 * If the members come from the node's file, it returns at once and the calls wait, so a service can connect in `start`.
 * @throws RpcError if no leader answers in time, or something else answers at an address
 */
export async function connectStateMachine<Machine extends StateMachine>(
  host: SocketHost,
  machine: Machine,
  options: StateMachineConnectOptions = {},
): Promise<StateMachineClient<Machine>> {
  const call = 'connectStateMachine()'
  requireArgument(
    isStateMachine(machine),
    `${call} needs a state machine`,
    'pass the result of defineStateMachine()',
  )
  checkWait(call, options, CONNECT_OPTIONS, "as in { members: ['n1', 'n2', 'n3'] }")
  const { timeoutMs = TIMEOUT_MS, signal } = options
  const { name } = machine
  const isFromFile = options.members === undefined && options.port === undefined && !signal?.aborted
  const configured = isFromFile ? configuredMembers.get(host.runtime)?.get(name) : undefined
  const link =
    configured === undefined
      ? await connectWithin(host, name, await resolveMembers(host, name, options), timeoutMs, signal)
      : new LazyLink(host, name, configured)
  return createClient(host, machine, link, timeoutMs) as StateMachineClient<Machine>
}

async function resolveMembers(
  host: SocketHost,
  name: string,
  { members, port = STATE_MACHINE_PORT }: StateMachineConnectOptions,
): Promise<readonly MemberAddress[]> {
  const listed = members ?? (await lookUpMembers(host, name))
  if (members !== undefined || listed.length > 0) return parseMemberAddresses(listed, port)
  const reason = `this node's file does not name ${name}, and no host has that name`
  throw new StackError('ERR_BAD_ARGUMENT', `connectStateMachine() needs members: ${reason}`, {
    hint: "as in { members: ['n1', 'n2', 'n3'] }",
  })
}

/** Nodes and labs give their programs the machine's name as a host name of all members. */
const lookUpMembers = (host: SocketHost, name: string): Promise<string[]> =>
  new Promise(resolve =>
    (host.systemLookup ?? lookupOf(host))(name, { all: true }, (error, found) =>
      resolve(error || typeof found === 'string' ? [] : [...new Set(found.map(one => one.address))]),
    ),
  )

async function connectWithin(
  host: SocketHost,
  name: string,
  endpoints: readonly MemberAddress[],
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<MachineLink> {
  checkNames(host, endpoints)
  const search: LeaderSearch = { isFinished: signal?.aborted === true, lastError: null }
  const waiting = new AbortController()
  const stop = (): void => waiting.abort()
  signal?.addEventListener('abort', stop)
  host.runtime.ends.add(stop)
  keepaliveOf(host)?.ref()
  const searching = linkToLeader(host, name, endpoints, search)
  try {
    const link = await Promise.race([searching, pause(host.runtime, timeoutMs, waiting.signal)])
    if (link) return link
  } catch (error) {
    throw callError(name, toCallFailure(error), false)
  } finally {
    search.isFinished = true
    signal?.removeEventListener('abort', stop)
    host.runtime.ends.delete(stop)
    keepaliveOf(host)?.unref()
    stop()
  }
  void searching.then(
    late => late?.close(),
    () => {},
  )
  if (host.runtime.gone !== null) throw callError(name, toCallFailure(host.runtime.gone), false)
  throw callError(name, signal?.aborted ? cancelled(signal) : timedOut(timeoutMs, search.lastError), false)
}

function createClient(host: SocketHost, machine: StateMachine, link: CallLink, defaultMs: number): object {
  const { runtime } = host
  const session = new ClientSession(link, { machine: machine.name, machineVersion: machine.version })
  const commands = new CallQueue(runtime, link, machine.name, (calls, queue) =>
    session.sendCommands(calls, queue),
  )
  const queries = new CallQueue(runtime, link, machine.name, (calls, queue) =>
    session.sendQueries(calls, queue, commands),
  )
  const changes = new AwaitedChanges(runtime, link, machine, (call, known, signal) =>
    session.awaitChange(call, known, signal, commands),
  )
  const methodFor = (queue: CallQueue) => (name: string) => {
    const call = `${machine.name}.${name}()`
    const hint = 'a call has one argument, and then { signal, timeoutMs }: put several values into an object'
    const method = async (
      argument?: unknown,
      options?: StateMachineCallOptions & StateMachineChange,
      ...more: unknown[]
    ) => {
      let encoded: Uint8Array
      let former: Uint8Array | null = null
      try {
        if (options !== undefined) {
          const waits = Object.hasOwn(options ?? {}, 'changedFrom')
          const remedy = 'wait with a query, and then call the command'
          requireArgument(
            !waits || queue === queries,
            `${call} is a command, so it takes no changedFrom`,
            remedy,
          )
          checkWait(call, options, queue === queries ? QUERY_OPTIONS : CALL_OPTIONS, hint)
          if (waits) former = formerReply(machine, call, options.changedFrom)
        }
        if (more.length > 0) requireArgument(false, `${call} got ${more.length + 2} arguments`, hint)
        encoded = encodeArgument(machine, name, argument)
      } catch (error) {
        throw withOutcome('refused', error as Error)
      }
      const { timeoutMs, signal } = options ?? {}
      const reply =
        former === null
          ? queue.add(name, encoded, timeoutMs ?? defaultMs, signal)
          : changes.add(name, encoded, former, timeoutMs ?? Number.POSITIVE_INFINITY, signal)
      return readReply(machine, await reply)
    }
    return [name, method]
  }
  // While no member answers, the client has no socket that would keep its program running.
  keepaliveOf(host)?.ref()
  const disconnect = (): void => {
    link.close()
    keepaliveOf(host)?.unref()
  }
  let closing: Promise<void> | null = null
  const close = (): Promise<void> => {
    runtime.ends.delete(abandon)
    commands.close()
    queries.close()
    changes.close()
    return (closing ??= session.close().then(disconnect))
  }
  // A node that has stopped runs no timers, so no call would reach its deadline.
  const abandon = (): void => {
    link.close()
    void close()
  }
  runtime.ends.add(abandon)
  return {
    ...Object.fromEntries(Object.keys(machine.commands).map(methodFor(commands))),
    ...Object.fromEntries(Object.keys(machine.queries).map(methodFor(queries))),
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** @throws StackError unless a query can give that answer */
function formerReply(machine: StateMachine, call: string, result: unknown): Uint8Array {
  try {
    return resultReply(machine, result)
  } catch (error) {
    throw encodingError(error, `${call}: changedFrom`, 'changedFrom')
  }
}

/** @throws StackError `ERR_BAD_ARGUMENT` unless `options` is an object with a valid signal and timeout */
function checkWait(
  call: string,
  options: StateMachineCallOptions,
  known: readonly string[],
  hint: string,
): void {
  const isObject = typeof options === 'object' && options !== null
  const isPlain = isObject && Object.prototype.toString.call(options) === '[object Object]'
  requireArgument(isPlain, `${call}: the last argument must be options`, hint)
  checkOptions(call, options, known)
  const { signal, timeoutMs = TIMEOUT_MS } = options
  requireArgument(
    signal === undefined || signal instanceof AbortSignal,
    `${call}: signal must be an AbortSignal`,
    hint,
  )
  const isTime = typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX
  requireArgument(
    isTime,
    `${call}: timeoutMs must be above 0, and at most ${TIMEOUT_MS_MAX}`,
    'as in { timeoutMs: 5_000 }',
  )
}
