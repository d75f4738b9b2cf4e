/**
 * A link with a user's driver. Its stream outlives the driver's instances, so that a failure or a reload keeps the
 * link's addresses, routes and modules. Only nodes with such a link load this file.
 */

import { formatMac, macOfName } from '../../stack/base/address/mac.ts'
import { StackError } from '../../stack/base/errors.ts'
import { thrownMessage } from '../../stack/base/user-code.ts'
import { formatTrace, recordFailure, reportCloseFault } from '../../stack/checks/code-failure.ts'
import { framedStreams, type HostedDriver, hostedDrivers } from '../../stack/checks/hosted-driver.ts'
import { errorLocators, locationOfError } from '../../stack/checks/open-error.ts'
import { setDriver } from '../../stack/checks/replace.ts'
import { hostTunnels } from '../../stack/inet/tunnel/tunnels.ts'
import { LINK_FRAMES, type LinkInfo, makeLinkQuery, readLinkInfo } from '../../stack/streams/link-info.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { AnyDriver, AnyQueue, DriverLinkSettings } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { Stream } from '../../stack/streams/stream.ts'
import { tunnelPaths } from '../../stack/transport/tunnels.ts'
import { hasFrames } from '../config/network.ts'
import type { OwnLinkConfig } from '../config/schema.ts'
import { checkClaim, checkDriverFits, claimOf, findDriver, type LowerClaim } from '../modules/own-driver.ts'
import { always, ETHER, type LinkContext, linksAbove, type NodeLink, pushEther } from './link.ts'
import { stoppedDriver } from './stopped-driver.ts'
import { isTrunk, TrunkPort } from './trunk.ts'

const streamOf = (held: Stream | TrunkPort): Stream => (held instanceof TrunkPort ? held.stream : held)

class OwnLink implements HostedDriver {
  info: AnyDriver
  hasFailed = false
  readonly stream: Stream
  private readonly config: OwnLinkConfig
  private readonly settings: DriverLinkSettings
  /** The open lower links by name. */
  readonly lower = new Map<string, Stream>()
  /** The driver's hold on each of them: the link's own stream, or a port if the driver shares its lower links. */
  private readonly held = new Map<string, Stream | TrunkPort>()
  private claim: LowerClaim | null = null

  constructor(config: OwnLinkConfig, info: AnyDriver, lower: readonly NodeLink[], stream: Stream) {
    this.config = config
    this.info = info
    this.stream = stream
    this.settings = {
      mtu: config.mtu,
      hasFrames: config.ethernet,
      lower: lower.map(link => ({ name: link.config.name, hasFrames: hasFrames(link.config) })),
    }
    for (const link of lower) this.lower.set(link.config.name, link.stream)
  }

  get tunnelSource(): string | undefined {
    return this.config.tunnelSource
  }

  private description(): { up?: unknown; mtu?: unknown } {
    const { info, state } = this.stream.bottom
    try {
      return info.describe?.(state) ?? {}
    } catch {
      // The plumbing's report logs this mistake.
      return {}
    }
  }

  hasCarrier(): boolean {
    return this.description().up !== false
  }

  mtu(): number | undefined {
    const { mtu } = this.description()
    return typeof mtu === 'number' ? mtu : undefined
  }

  check(info: AnyDriver): void {
    checkDriverFits(this.config, info, this.stream.runtime)
  }

  restart(info: AnyDriver): void {
    const { hasFailed } = this
    try {
      this.start(info)
    } catch (error) {
      if (!hasFailed) this.resume()
      else this.stop(thrownMessage(error))
      throw error
    }
    if (!this.hasFailed) this.stream.runtime.failures.end(source => source === this)
  }

  private resume(): void {
    try {
      this.start(this.info)
    } catch (error) {
      this.fail(error)
    }
  }

  start(info: AnyDriver): void {
    const { stream, config } = this
    const former = this.info
    // The old instance closes first, because a device may allow only one user.
    this.closeDriver(null)
    this.info = info
    try {
      const claim = claimOf(config.name, config, info)
      for (const [name, lower] of this.lower) this.hold(name, lower, claim)
      this.claim = claim
      setDriver(stream, info, config.options, this.settings, (q, error) => this.onFault(q, error))
      this.linkAll()
    } catch (cause) {
      this.info = former
      const location = errorLocators.get(info)?.(cause)
      const text = `${thrownMessage(cause)} (opening the driver ${info.name}${location ? `, at ${location}` : ''})`
      const known = cause instanceof StackError ? cause : undefined
      throw new StackError(known?.code ?? 'ERR_MODULE_FAULT', text, {
        cause,
        ...(known?.hint && { hint: known.hint }),
      })
    }
  }

  /** @param reason - null unless the driver has failed */
  private closeDriver(reason: string | null): void {
    this.hasFailed = reason !== null
    this.unlinkAll()
    setDriver(this.stream, stoppedDriver(this.info, this.config.ethernet, reason))
  }

  private stop(reason: string): void {
    this.closeDriver(reason)
    this.linkAll()
  }

  /** A port outlasts the driver's instances, so a failed driver keeps its key. */
  private hold(name: string, lower: Stream, claim: LowerClaim): void {
    const others = [...lower.runtime.streams].flatMap(stream => {
      const other = hostedDrivers.get(stream)
      return other instanceof OwnLink && other !== this && other.held.has(name) ? other.claim! : []
    })
    checkClaim(name, claim, others)
    const held = this.held.get(name)
    if (claim.key !== null && held instanceof TrunkPort) return held.change(claim)
    if (lower.lowerInfo !== null && !isTrunk(lower))
      throw new StackError('ERR_BUSY', `${name} was not opened as a lower link, and is in use`)
    this.release(name)
    this.held.set(name, claim.key === null ? lower : new TrunkPort(lower, claim))
  }

  private release(name: string): void {
    const held = this.held.get(name)
    this.held.delete(name)
    if (held instanceof TrunkPort) held.close()
  }

  private onFault(q: AnyQueue, error: unknown): void {
    // Calls that were in progress when the driver failed or closed may fail too.
    if (this.hasFailed || this.stream.isClosed || q.removed) return
    for (const each of [this.stream.bottom, ...[...this.stream.linked.values()].map(({ top }) => top)]) {
      each.keeper!.hasFailed = true
      this.stream.runtime.reclaimLater(each as AnyQueue)
    }
    this.fail(error)
  }

  private fail(error: unknown): void {
    const { runtime, name } = this.stream
    const module = this.info.name
    const [reason, location] = [thrownMessage(error), locationOfError(this.info, error)]
    recordFailure(
      runtime,
      { kind: 'driver', module, stream: name, reason, place: location, source: this },
      `${name}/${module} threw, so ${name} is down: ${formatTrace(error)}`,
    )
    this.stop(reason)
  }

  /** A driver that fails meanwhile has all of them linked below its stand-in. */
  private linkAll(): void {
    for (const [name, held] of this.held)
      if (![...this.stream.linked.values()].includes(streamOf(held)))
        this.stream.link(streamOf(held), { name })
  }

  private unlinkAll(only?: Stream): void {
    const { stream } = this
    for (const [id, lower] of stream.linked)
      try {
        if (lower === (only ?? lower)) stream.unlink(id)
      } catch (error) {
        if (!this.hasFailed) reportCloseFault(stream.bottom, error, 'driver')
      }
  }

  /** @param lower - null for a link that is about to close */
  setLower(name: string, lower: Stream | null): void {
    if (this.held.has(name)) this.unlinkAll(streamOf(this.held.get(name)!))
    this.release(name)
    if (lower === null) this.lower.delete(name)
    else this.lower.set(name, lower)
    try {
      if (this.stream.isClosed) return
      if (lower !== null) this.hold(name, lower, this.claim!)
      this.linkAll()
    } catch (error) {
      this.onFault(this.stream.bottom, error)
    }
  }

  close(): void {
    this.unlinkAll()
    for (const name of this.lower.keys()) this.release(name)
    this.lower.clear()
    this.stream.close()
  }
}

/** Refuses a driver that ignores the link's `mtu` or `ethernet`. */
function checkLinkInfo(stream: Stream, { mtu, ethernet, module }: OwnLinkConfig): void {
  let reply = null as LinkInfo | null
  stream.onControl = mp => {
    reply = readLinkInfo(mp) ?? reply
    freemsg(mp)
  }
  const query = makeLinkQuery(stream.runtime.arena)
  if (query !== null) putnext(stream.top.other, query)
  stream.onControl = null
  if (hostedDrivers.get(stream)!.hasFailed) return
  if (reply === null) {
    const text = `${stream.name} is down until the driver ${module} answers the link query (CTL_LINK_QUERY)`
    return stream.runtime.event('warn', 'link.no-answer', text)
  }
  const refuse = (text: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `the driver ${module} ${text}`)
  }
  if (((reply.capabilities & LINK_FRAMES) !== 0) !== ethernet)
    refuse(ethernet ? 'carries IP packets: remove "ethernet"' : 'carries frames: add "ethernet: true"')
  // Modules from `autopush` may have lowered the MTU.
  if (mtu !== undefined && (reply.mtu > mtu || (reply.mtu < mtu && stream.modules.length === 0)))
    refuse(`has an MTU of ${reply.mtu}, not ${mtu}: change or remove "mtu"`)
}

export const settleTunnels = (runtime: Runtime): void => tunnelPaths.get(runtime)?.settle()

export function openOwnLink(config: OwnLinkConfig, { loop, node, links }: LinkContext): NodeLink {
  const { runtime, machine } = loop
  const { name } = config
  const info = findDriver(runtime.registry, config, runtime)
  const lower = config.lower.map(other => {
    const link = links?.get(other)
    if (link === undefined) throw new StackError('ERR_NOT_FOUND', `its lower link ${other} is not open`)
    return link
  })
  const stream = Stream.open(runtime, stoppedDriver(info, config.ethernet, null), { name })
  const own = new OwnLink(config, info, lower, stream)
  hostedDrivers.set(stream, own)
  try {
    hostTunnels(runtime)
    // In a dry run, only a multiplexor or a tunnel opens: any other driver would open its device.
    if (!machine.isDryRun || lower.length > 0 || info.isTunnel) {
      own.start(info)
      checkLinkInfo(stream, config)
    }
    if (config.ethernet && node.kind === 'host') {
      const { high, low } = macOfName(JSON.stringify([node.name, name, config.addresses]))
      pushEther(stream, config, config.mac ?? formatMac(high, low), node.name)
    }
  } catch (error) {
    own.close()
    throw error
  }
  return { config, stream, isJoined: always, close: () => own.close() }
}

/** Makes an open link follow the links that use it. Each may close and open again while the others stay. */
export function asLowerLink(link: NodeLink, upper: string, { links }: LinkContext): NodeLink {
  const { stream, config, imported } = link
  const refuse = (text: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `IP does not see a lower link of ${upper}: ${text}`)
  }
  if (stream.modules.includes(ETHER)) refuse(`remove "${ETHER}" from its modules`)
  if (imported !== undefined && imported.addresses.length + imported.routes.length > 0)
    refuse('remove "Address" from its file, and set "Table = off" there')
  const offer = (lower: Stream | null): void => {
    for (const above of linksAbove(config.name, links))
      (hostedDrivers.get(above.stream) as OwnLink).setLower(config.name, lower)
  }
  if (hasFrames(config)) framedStreams.add(stream)
  // While no driver is above, packets would wait at the head, and be stale when one comes.
  stream.onReadable = () => {
    while (stream.poll().readable) freemsg(stream.getmsg()!)
  }
  offer(stream)
  const close = (): void => {
    offer(null)
    link.close()
  }
  return { ...link, close }
}
