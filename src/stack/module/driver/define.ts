/** Makes a `DriverInfo` of a few functions. It handles link queries, flushes, requests and flow control for them. */
import { StackError } from '../../base/errors.ts'
import { PacketModuleOptions } from '../../base/module-options.ts'
import { isPromise } from '../../base/user-code.ts'
import { MTU_MAX, MTU_MIN } from '../../base/wire.ts'
import { driverFlush, headFlush, makeLinkInfo, makeLinkQuery, nakIoctl } from '../../checks/calls/control.ts'
import { freemsg } from '../../checks/calls/messages.ts'
import { getq, putnext, putq, qreply } from '../../checks/calls/queues.ts'
import { withOrigin } from '../../checks/declaration.ts'
import { checkDefinition, isObject, refusal } from '../../checks/definition.ts'
import { KINDS } from '../../checks/kinds.ts'
import { refusePromise } from '../../checks/runner.ts'
import { readIoctl } from '../../streams/ioctl.ts'
import { CTL_LINK_INFO, CTL_LINK_QUERY, controlCode, readLinkInfo } from '../../streams/link-info.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { M_DATA, M_ERROR, M_FLUSH, M_HANGUP, M_IOCTL } from '../../streams/mblk/types.ts'
import type { AnyDriver, AnyQueue, DriverInfo, DriverLinkSettings, LowerInfo } from '../../streams/module.ts'
import { canput, canputnext, type Queue } from '../../streams/queue.ts'
import type { OuterSettings } from '../../transport/tunnels.ts'
import type { DriverDefinition } from './definition.ts'
import { finishOffloads } from './finish-offloads.ts'
import { DriverInstance, type LowerEnd } from './instance.ts'
import { type LowerCalls, TunnelEnd } from './tunnel.ts'
import { readTunnel } from './tunnel-settings.ts'

type Definition = DriverDefinition<unknown, unknown>

const WATERMARKS = { hiwat: 256 * 1024, lowat: 64 * 1024 }
/** The link of a driver that a program opens with `Stream.open`. */
const PLAIN_LINK: DriverLinkSettings = { mtu: undefined, hasFrames: false, lower: [] }

const TWO_KEYS =
  '"key" and "keyOf" are functions that share lower links; a tunnel has its key in the result of "tunnel"'

function checkSettings(definition: Definition): void {
  const refuse = (text: string): never => {
    throw refusal(KINDS.driver, definition.name, text)
  }
  const { mtu = MTU_MIN, overhead = 0, receive, changed } = definition
  if (!Number.isInteger(mtu) || mtu < MTU_MIN || mtu > MTU_MAX)
    refuse(`"mtu" must be ${MTU_MIN} to ${MTU_MAX}`)
  if (!Number.isInteger(overhead) || overhead < 0) refuse('"overhead" must be a number of bytes')
  if (receive === undefined && definition.tunnel !== undefined) refuse('a tunnel needs "receive"')
  if (receive === undefined && (overhead > 0 || changed !== undefined))
    refuse('"overhead" and "changed" are for a multiplexor, which has "receive"')
  const { key, keyOf } = definition
  if ((key ?? keyOf) !== undefined && definition.tunnel !== undefined) refuse(TWO_KEYS)
  if ((key ?? keyOf) !== undefined && !(key && keyOf && receive))
    refuse('to share lower links, a driver needs all of "key", "keyOf" and "receive"')
}

function readSettings(definition: Definition, given: unknown): unknown {
  const options = new PacketModuleOptions(definition.name, given)
  const settings = definition.settings?.(options)
  options.refuseUnknown()
  return settings
}

const readOuterSettings = (definition: Definition, settings: unknown): OuterSettings =>
  readTunnel(definition.name, refusePromise('driver', definition, 'tunnel', definition.tunnel!(settings)))

const lowerCalls = (definition: Definition): LowerCalls => ({
  receive: (lower, mp) => receive(definition, lower, mp),
  set: (lower, up, mtu) => setLower(definition, lower, up, mtu),
})

function open(
  definition: Definition,
  q: AnyQueue,
  options: unknown,
  link: DriverLinkSettings,
): DriverInstance {
  const instance = new DriverInstance(q, definition, link)
  try {
    const { runner } = instance
    const settings = runner.check('settings', readSettings(definition, options))
    if (definition.tunnel !== undefined)
      instance.setTunnel(
        new TunnelEnd(instance, q, readOuterSettings(definition, settings), lowerCalls(definition), link.mtu),
      )
    instance.state = runner.check('open', definition.open(instance, settings))
  } catch (error) {
    instance.end()
    throw error
  }
  return instance
}

/** Without a carrier nothing waits, because those packets would be stale when it returns. */
const mustWait = ({ up, isPaused, waitsFor }: DriverInstance): boolean =>
  up && (isPaused || waitsFor !== null)

function transmit(definition: Definition, link: DriverInstance, mp: Mblk): void {
  const size = messageBytes(mp)
  if (!link.up) return link.discard(mp, 'dropped-no-carrier')
  if (size === 0 || size > link.bytesMax) return link.discard(mp, 'dropped-size')
  link.counters['tx-packets']!++
  link.counters['tx-bytes']! += size
  const { guard, tunnel } = link
  if (guard === null) return link.runner.check('send', definition.send(mp, link.state, link))
  const outer = guard.sender
  guard.sender = link.stream
  tunnel?.noteInner(mp)
  try {
    link.runner.check('send', definition.send(mp, link.state, link))
  } finally {
    guard.sender = outer
    tunnel?.noteInner(null)
  }
}

function writePut(definition: Definition, q: Queue<DriverInstance>, mp: Mblk): void {
  const link = q.state
  if (mp.type === M_DATA) {
    if (q.first === null && !mustWait(link)) return transmit(definition, link, mp)
    // Some senders, such as ARP, do not ask for room first.
    return canput(q) || q.bytes < 2 * q.hiwat ? putq(q, mp) : link.discardFull(mp)
  }
  if (mp.type === M_FLUSH) return driverFlush(q, mp)
  if (mp.type === M_IOCTL)
    return nakIoctl(
      q,
      mp,
      new StackError('ERR_IOCTL', `${definition.name} knows no request "${readIoctl(mp).command}"`),
    )
  const isQuery = controlCode(mp) === CTL_LINK_QUERY
  freemsg(mp)
  const reply = isQuery ? makeLinkInfo(link.runtime.arena, link.info) : null
  if (reply !== null) qreply(q, reply)
}

function writeService(definition: Definition, q: Queue<DriverInstance>): void {
  while (!mustWait(q.state)) {
    const mp = getq(q)
    if (mp === null) return
    transmit(definition, q.state, mp)
  }
}

/** @returns true once the queue is empty */
function passQueued(q: AnyQueue): boolean {
  while (q.first === null || canputnext(q)) {
    const mp = getq(q)
    if (mp === null) return true
    putnext(q, mp)
  }
  return false
}

function queryLower(q: Queue<LowerEnd>): void {
  const query = makeLinkQuery(q.stream.runtime.arena)
  if (query !== null) putnext(q.other, query)
}

function setLower(definition: Definition, lower: LowerEnd, up: boolean, mtu = lower.mtu): void {
  if (up === lower.up && mtu === lower.mtu) return
  lower.up = up
  lower.mtu = mtu
  lower.owner.runner.check('changed', definition.changed?.(lower.owner.state, lower.owner))
  lower.owner.update()
}

/** Logs a change that the lower link itself reports. Its first report is no change. */
function reportLower(definition: Definition, lower: LowerEnd, up: boolean, mtu?: number): void {
  const { name, runtime } = lower.owner
  if (lower.wasReportedUp === !up) {
    const text = `${name}: its lower link ${lower.name} is ${up ? 'up' : 'down'}`
    if (up) runtime.event('info', 'link.lower-up', text)
    else runtime.event('warn', 'link.lower-down', text)
  }
  lower.wasReportedUp = up
  setLower(definition, lower, up, mtu)
}

function receiveFinished(definition: Definition, lower: LowerEnd, mp: Mblk): void {
  const link = lower.owner
  const isComplete = finishOffloads(mp, lower.hasFrames, packet => {
    // The driver may have failed while it answered an earlier segment.
    if (link.isClosed) return freemsg(packet)
    link.runner.check('receive', definition.receive!(packet, lower, link.state, link))
  })
  if (!isComplete) link.count('dropped-offload')
}

function receive(definition: Definition, lower: LowerEnd, mp: Mblk): void {
  const link = lower.owner
  const wasReceiving = link.isReceiving
  link.isReceiving = true
  if (mp.offload === 0) link.runner.check('receive', definition.receive!(mp, lower, link.state, link))
  else receiveFinished(definition, lower, mp)
  link.isReceiving = wasReceiving
}

function lowerPut(definition: Definition, q: Queue<LowerEnd>, mp: Mblk): void {
  const lower = q.state
  const { type } = mp
  if (type === M_DATA) return receive(definition, lower, mp)
  if (type === M_FLUSH) return headFlush(q, mp)
  const info = controlCode(mp) === CTL_LINK_INFO ? readLinkInfo(mp) : null
  freemsg(mp)
  if (info !== null) reportLower(definition, lower, info.up, info.mtu)
  // After an error the link may still work, because a module that fails is removed.
  else if (type === M_ERROR) queryLower(q)
  else if (type === M_HANGUP) reportLower(definition, lower, false)
}

function lowerSide(definition: Definition): LowerInfo<LowerEnd> {
  return {
    ...WATERMARKS,
    read: { put: (q, mp) => lowerPut(definition, q, mp) },
    write: {
      put: putnext,
      service(q) {
        if (passQueued(q) && q.state.owner.waitsFor === q.state) q.state.owner.retry()
      },
    },
    link(upper: Queue<DriverInstance>, q, options) {
      const lower = upper.state.lower.find(
        ({ name }) => name === (options as { name?: string } | undefined)?.name,
      )
      if (lower === undefined)
        throw new StackError(
          'ERR_PLUMBING',
          `${definition.name} takes only the links that its key "lower" names`,
        )
      lower.write = q.other
      return lower
    },
    unlink({ state, keeper }) {
      state.write = null
      if (!keeper?.hasFailed) setLower(definition, state, false)
    },
    changed: queryLower,
    ...(definition.keyOf && {
      key: options => definition.key!(readSettings(definition, options)),
      keyOf: mp => definition.keyOf!(mp),
    }),
  }
}

/**
 * Defines a driver for links. With `receive` it is a multiplexor, which uses other links.
 * @throws StackError `ERR_BAD_CONFIG` for a wrong definition
 */
export function defineDriver<State, Settings = undefined>(
  given: DriverDefinition<State, Settings>,
): AnyDriver & { readonly '~state'?: State } {
  const definition = given as Definition
  if (isObject(definition?.key)) throw refusal(KINDS.driver, definition.name, TWO_KEYS)
  checkDefinition(KINDS.driver, definition)
  checkSettings(definition)
  const driver: DriverInfo<DriverInstance> = {
    ...WATERMARKS,
    driver: true,
    name: definition.name,
    packets: 'ip',
    checkOptions(options) {
      const settings = readSettings(definition, options)
      // `open` reads the settings again, and reports this.
      if (isPromise(settings)) settings.then(undefined, () => {})
      else if (definition.tunnel !== undefined) readOuterSettings(definition, settings)
    },
    open: (q, options, _former, link = PLAIN_LINK) => open(definition, q, options, link),
    close({ state: link }) {
      link.end()
      link.runner.check('close', definition.close?.(link.state))
    },
    read: { put: putnext, service: q => void passQueued(q) },
    write: { put: (q, mp) => writePut(definition, q, mp), service: q => writeService(definition, q) },
    counters: ({ counters }) => counters,
    describe: ({ state, runner, mtu, up, tunnel }) => ({
      ...runner.check('describe', definition.describe?.(state)),
      ...(tunnel !== null && { tunnel: tunnel.describe() }),
      mtu,
      up,
    }),
    ...(definition.tunnel ? { isTunnel: true } : definition.receive && { lower: lowerSide(definition) }),
  }
  return withOrigin('driver', definition, driver)
}
