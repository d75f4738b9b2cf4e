/**
 * Describes a running node's plumbing as plain values, and changes it by name. Used by the control port and
 * `putnext plumb`.
 */

import { formerLinkHint } from '../../stack/base/address/former-names.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean, nearest } from '../../stack/base/text/did-you-mean.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import { resetConnection } from '../../stack/checks/drain.ts'
import { isStopper } from '../../stack/checks/failed-instances.ts'
import { isFirstWarning } from '../../stack/checks/first-warning.ts'
import { watchLoss } from '../../stack/checks/held-data.ts'
import { framedStreams, hostedDrivers, trunkCounters } from '../../stack/checks/hosted-driver.ts'
import { recordOptions } from '../../stack/checks/instance.ts'
import { HookRunner } from '../../stack/checks/runner.ts'
import { makeIoctl, readIoctl } from '../../stack/streams/ioctl.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import { M_IOCACK, M_IOCNAK } from '../../stack/streams/mblk/types.ts'
import {
  type AnyQueue,
  builtIn,
  type FaultPolicy,
  isDriver,
  type ModuleInfo,
} from '../../stack/streams/module.ts'
import { put, putnext } from '../../stack/streams/putnext.ts'
import { type Queue, WR } from '../../stack/streams/queue.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { callModule } from '../../stack/streams/supervisor.ts'
import { requireBuiltIn } from '../../stack/transport/custom.ts'
import { LAZY_MODULES } from '../modules/builtin-modules.ts'
import { isOwnDriver } from '../modules/is-own-driver.ts'
import { badCounterText } from './bad-counter.ts'

/** The queue of one direction of an instance. @sealed */
export interface QueueView {
  readonly bytes: number
  readonly full: boolean
}

/** A head, a module or a driver. @sealed */
export interface InstanceView {
  /** Name that commands use for the instance: `capture`, `capture#2`. */
  readonly label: string
  readonly kind: 'head' | 'module' | 'driver'
  /** The name of its module, as registered. */
  readonly module: string
  readonly counters: Readonly<Record<string, number>>
  /** Settings and state as the module reports them; null if it reports none. */
  readonly settings: unknown
  readonly read: QueueView
  readonly write: QueueView
  /** Present if the instance stands in for a failed module, and drops all data. */
  readonly isStopper?: true
  /** The reason in the instance's latest event `stream.wrong-packet`. @internal */
  readonly wrongPacket?: string
  /** The processors that have the instance, if others have its stream without it. */
  readonly onlyOn?: readonly number[]
}

/** A description of one stream and the modules on it. @sealed */
export interface StreamView {
  readonly name: string
  /** The multiplexor that the stream is linked under; null if none. */
  readonly under: string | null
  /** Present for a lower link that carries Ethernet frames up to a user's multiplexor. */
  readonly hasFrames?: true
  /** The stream's error, if any. */
  readonly error: string | null
  /** The stream's instances, from top to bottom. */
  readonly instances: readonly InstanceView[]
  /** The processors that have the stream. Only a node with several reports them. */
  readonly processors?: readonly number[]
}

/** Label of the top of every stream, even a linked stream whose top is a multiplexor. */
const HEAD = 'head'

const queueView = (q: AnyQueue): QueueView => ({ bytes: q.bytes, full: q.zero.full })

/** Queries a module. If the module throws, returns nothing: the fault affects only that module. */
function queryModule<T>(q: AnyQueue, hook: string, query: () => T): T | undefined {
  const { runtime } = q.stream
  const runner = new HookRunner('plain', q.info, runtime, error =>
    runtime.event('warn', 'stream.describe-fault', `${q.holderName}: ${String(error)}`),
  )
  try {
    const result = runner.check(hook, query())
    // A bigint or a cycle would otherwise throw where the answer is sent or recorded.
    JSON.stringify(result)
    return result
  } catch (error) {
    runner.fail(error)
    return undefined
  }
}

function instanceView(label: string, q: AnyQueue, kind: InstanceView['kind'], isBrief = false): InstanceView {
  const { info, state } = q
  const counters =
    kind === 'head'
      ? { ...trunkCounters.get(q.stream) }
      : { ...queryModule(q, 'counters', () => info.counters?.(state)) }
  const { runtime } = q.stream
  for (const [name, value] of Object.entries(counters))
    if (
      typeof value === 'number' &&
      !Number.isFinite(value) &&
      isFirstWarning(runtime, info.name, `counter ${name}`)
    )
      runtime.event('warn', 'module.bad-counter', badCounterText(info.name, name))
  Object.assign(counters, runtime.verifier?.counters(q))
  const settings =
    kind === 'head' || isBrief ? null : (queryModule(q, 'describe', () => info.describe?.(state)) ?? null)
  const wrongPacket = runtime.verifier?.reason(q)
  const queues = { read: queueView(q), write: queueView(q.other) }
  return {
    label,
    kind,
    module: info.name,
    counters,
    settings,
    ...queues,
    ...(isStopper(q) && { isStopper: true }),
    ...(wrongPacket !== undefined && { wrongPacket }),
  }
}

/** The name of the multiplexor above each stream that is linked. */
function multiplexors(streams: Iterable<Stream>): ReadonlyMap<Stream, string> {
  const above = new Map<Stream, string>()
  for (const upper of streams) for (const lower of upper.linked.values()) above.set(lower, upper.driver.name)
  return above
}

function viewOf(stream: Stream, above: ReadonlyMap<Stream, string>, isBrief = false): StreamView {
  const error = stream.poll().error
  return {
    name: stream.name,
    under: above.get(stream) ?? null,
    ...(framedStreams.has(stream) && { hasFrames: true }),
    error: error === null ? null : `${error.code}: ${error.message}`,
    instances: [
      instanceView(HEAD, stream.topNow as AnyQueue, 'head'),
      ...stream.instances().map(({ label, queue }) => instanceView(label, queue, 'module')),
      instanceView(stream.driver.name, stream.bottomNow, 'driver', isBrief),
    ],
  }
}

/** One stream, from its head to its driver. */
export function describeStream(stream: Stream): StreamView {
  return viewOf(stream, multiplexors(stream.runtime.streams))
}

/**
 * Some streams, which include those that have linked them.
 * @param isBrief - true for a stream whose driver's settings are left out
 */
export function describeStreams(
  streams: readonly Stream[],
  isBrief: (stream: Stream) => boolean,
): StreamView[] {
  const above = multiplexors(streams)
  return streams.map(stream => viewOf(stream, above, isBrief(stream)))
}

/** Maximum number of unnamed streams shown. These are connections, and there may be very many. */
export const UNNAMED_SHOWN_MAX = 256

/** Whether Ethernet frames pass right below an instance, and not packets. */
export function hasFramesBelow({ under, instances, hasFrames }: StreamView, label: string): boolean {
  if (under === 'switch' || hasFrames) return true
  const ether = instances.findIndex(({ module }) => module === 'ether')
  return ether >= 0 && instances.findIndex(one => one.label === label) >= ether
}

/**
 * Describes a runtime's open streams, in the order they were opened.
 * @param unnamed - maximum number of unnamed streams to include
 */
export function describePlumbing(runtime: Runtime, unnamed = UNNAMED_SHOWN_MAX): StreamView[] {
  runtime.deferred?.openAll()
  const above = multiplexors(runtime.streams)
  const views: StreamView[] = []
  let left = unnamed
  for (const stream of runtime.streams) if (stream.isNamed || left-- > 0) views.push(viewOf(stream, above))
  return views
}

/**
 * Returns the open stream with this name.
 * @throws StackError `ERR_NOT_FOUND`, listing the existing streams
 */
export function findStream(runtime: Runtime, name: string): Stream {
  if (name === 'tcp' || name === 'ip-tcp') requireBuiltIn(runtime, 'tcp', `the stream ${name}`)
  runtime.deferred?.openAll()
  const streams = [...runtime.streams]
  const found = streams.find(stream => stream.name === name)
  if (found !== undefined) return found
  const names = [...new Set(streams.filter(stream => stream.isNamed).map(stream => stream.name))]
  const near = nearest(name, names)
  const linked = multiplexors(runtime.streams)
  const links = streams.filter(stream => linked.has(stream)).map(stream => stream.name)
  throw new StackError('ERR_NOT_FOUND', `there is no link or stream "${name}"`, {
    hint: name.startsWith('tcp:')
      ? 'has that connection ended? "putnext plumb NODE --all" shows the open connections'
      : (formerLinkHint(name, links) ??
        (near === null ? `there are: ${names.join(', ') || 'none'}` : `did you mean "${near}"?`)),
  })
}

/** Reports an unexpected exception from a module as that module's fault, with its name. */
function guarded<T>(subject: string, act: () => T): T {
  try {
    return act()
  } catch (cause) {
    if (cause instanceof StackError) throw cause
    const text = cause instanceof Error ? cause.message : String(cause)
    throw new StackError('ERR_MODULE_FAULT', `${subject}: ${text}`, { cause })
  }
}

/** Puts a module at the top of a stream, next to its head or to the multiplexor above. */
export function pushModule(
  runtime: Runtime,
  stream: string,
  module: string,
  options?: unknown,
  onFault?: FaultPolicy,
): void {
  const target = findStream(runtime, stream)
  const before = workingModules(target)
  mustBePushable(runtime, module)
  guarded(`cannot push ${module}`, () => target.push(module, options, onFault))
  checkStillPushed(target, module, before)
}

/** Inserts a module directly below another. @param below - label of the other module; `head` for the top */
export function insertModule(
  runtime: Runtime,
  stream: string,
  module: string,
  below: string,
  options?: unknown,
  onFault?: FaultPolicy,
): void {
  const target = findStream(runtime, stream)
  const above = instanceBelow(target, below)
  const before = workingModules(target)
  mustBePushable(runtime, module)
  guarded(`cannot insert ${module}`, () => target.insert(module, options, above, onFault))
  checkStillPushed(target, module, before)
}

/** Throws for an unknown module name. The hint suggests only pushable modules, not drivers or multiplexors. */
function mustBePushable(runtime: Runtime, module: string): void {
  if (runtime.registry.has(module) && isOwnDriver(runtime.registry.find(module)))
    throw new StackError('ERR_PLUMBING', `${module} is a driver, not a module, so it cannot be pushed`, {
      hint: 'name its file in the key "driver" of a link, in the node or lab file',
    })
  const names = pushableModules(runtime)
  if (names.includes(module) || runtime.registry.names().includes(module)) return
  throw new StackError('ERR_NOT_FOUND', `no module named "${module}"`, { hint: didYouMean(module, names) })
}

const workingModules = (stream: Stream): number =>
  stream.instances().filter(({ queue }) => !isStopper(queue)).length

/** Throws if a module that was just pushed is already gone, because it threw on its first message and was removed. */
function checkStillPushed(target: Stream, module: string, before: number): void {
  if (workingModules(target) > before) return
  const isStopped = target.instances().some(({ queue }) => isStopper(queue))
  const outcome = isStopped ? `; ${target.name} is stopped` : ''
  throw new StackError(
    'ERR_MODULE_FAULT',
    `${module} threw on its first message, and was removed${outcome}`,
    {
      hint: '"putnext node status NODE --events" says where; "putnext module check FILE" runs it by itself',
    },
  )
}

/**
 * Finds the instance directly below which a module is to be inserted.
 * @param label - for the top: `head`, or the name of the multiplexor above
 * @throws StackError `ERR_NOT_FOUND`; `ERR_PLUMBING` for the driver
 */
export function instanceBelow(stream: Stream, label: string): AnyQueue {
  const found = stream.find(label === multiplexors(stream.runtime.streams).get(stream) ? HEAD : label)
  if (found !== stream.bottom) return found
  throw new StackError('ERR_PLUMBING', `nothing goes below ${label}: it is the end of the stream`)
}

/**
 * Changes settings of a live instance.
 * @throws StackError `ERR_NOT_SUPPORTED` if it has none, `ERR_BAD_CONFIG` if they are wrong
 */
export function configureModule(runtime: Runtime, stream: string, label: string, options: unknown): void {
  const target = findStream(runtime, stream)
  const q = target.find(label)
  const { configure } = q.info
  if (isStopper(q))
    throw new StackError('ERR_MODULE_FAULT', `${label} has failed, and stops ${stream}`, {
      hint: 'reload its file, or push it again with all its options',
    })
  if (configure === undefined)
    throw new StackError('ERR_NOT_SUPPORTED', `${label} has no settings that can be changed`, {
      hint:
        q === target.bottom && hostedDrivers.has(target)
          ? `give its options in the key "driver" of the link, as {${label}: {OPTIONS}}, in the node or lab file`
          : 'remove it and push it again with other options',
    })
  const hasLost = watchLoss(q, 'set')
  try {
    guarded(`cannot set ${label}`, () => callModule(q, 'configure', () => configure.call(q.info, q, options)))
  } finally {
    if (hasLost()) resetConnection(target, `the module ${label} freed data when its settings changed`)
  }
  recordOptions(q, options)
}

/** Time that a module has to answer a request, in ms. */
const IOCTL_TIMEOUT_MS = 5_000

interface Requester {
  answer: (mp: { readonly error: StackError | null; readonly value: unknown }) => void
}

/**
 * A temporary module that sends one request and catches its reply. It is needed because a linked stream has no head to
 * send from, and the multiplexor above does not expect the reply.
 */
function requesterModule(requester: Requester, id: number): ModuleInfo<Requester> {
  return builtIn({
    name: 'asker',
    onFault: 'remove',
    hiwat: 1,
    lowat: 0,
    open: () => requester,
    // Has no effect if the answer has already arrived.
    close: () =>
      requester.answer({ error: new StackError('ERR_STREAM_CLOSED', 'the stream was closed'), value: null }),
    read: {
      put: (q: Queue<Requester>, mp) => {
        if ((mp.type !== M_IOCACK && mp.type !== M_IOCNAK) || readIoctl(mp).id !== id) return putnext(q, mp)
        const { argument } = readIoctl(mp)
        const refused = mp.type === M_IOCNAK
        freemsg(mp)
        q.state.answer(
          refused ? { error: nakError(argument), value: null } : { error: null, value: argument },
        )
      },
    },
    write: { put: putnext },
  })
}

function nakError(argument: unknown): StackError {
  const reported = argument as { code?: StackError['code']; message?: string; hint?: string } | undefined
  const hint = reported?.hint === undefined ? {} : { hint: reported.hint }
  return new StackError(
    reported?.code ?? 'ERR_IOCTL',
    reported?.message ?? 'no module on the stream knows the request',
    hint,
  )
}

let nextRequestId = 0x4000_0000

/**
 * Sends a control request down a stream, linked or not, and waits for the answer.
 * @param label - the instance to ask; null for any instance that knows the command
 * @throws StackError the error it was refused with; `ERR_IOCTL` if no instance knows it, `ERR_TIMED_OUT` if none
 * answers
 */
export async function sendIoctl(
  runtime: Runtime,
  stream: string,
  label: string | null,
  command: string,
  argument?: unknown,
): Promise<unknown> {
  const target = findStream(runtime, stream)
  const to = label === null ? null : target.find(label)
  const id = nextRequestId++ >>> 0
  const mp = makeIoctl(runtime.arena, id, command, argument)
  const requester: Requester = { answer: () => {} }
  const reply = new Promise<unknown>((resolve, reject) => {
    requester.answer = ({ error, value }) => (error === null ? resolve(value) : reject(error))
  })
  // Avoid an unhandled rejection: if sending the request fails, this promise is never awaited.
  reply.catch(() => {})
  const late = new Timer(() => {
    const error = new StackError('ERR_TIMED_OUT', `no module answered the request "${command}"`)
    requester.answer({ error, value: null })
  })
  const info = requesterModule(requester, id)
  target.push(info)
  const own = target.instances().find(({ queue }) => queue.info === info)!.queue
  runtime.timers.arm(late, after(runtime.clock.now(), milliseconds(IOCTL_TIMEOUT_MS)))
  try {
    if (to === null) putnext(WR(own), mp)
    else put(WR(to), mp)
    return await reply
  } finally {
    runtime.timers.cancel(late)
    if (!own.removed && !target.isClosed) target.remove(own)
  }
}

/** Names of the modules that can be pushed. */
export function pushableModules(runtime: Runtime): string[] {
  const { registry } = runtime
  const names = registry.names().filter(name => !isDriver(registry.find(name)))
  return [...names, ...LAZY_MODULES.filter(name => !registry.has(name))].sort()
}
