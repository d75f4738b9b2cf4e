/** Commands about the stack as a whole: `config`, `info`, `counters`, `events`, `describe`, `now`, `reset`. */
import { StackError } from '../../../stack/base/errors.ts'
import { MTU_MAX, MTU_MIN } from '../../../stack/base/wire.ts'
import { readTcpSettings } from '../../../stack/transport/setting-ranges.ts'
import { TCP_SETTINGS } from '../../../stack/transport/settings.ts'
import type { TcpInfo } from '../../../stack/transport/tcp-info.ts'
import type { ScriptArguments } from './arguments.ts'
import { readFd } from './commands-socket.ts'
import { Misuse } from './errno.ts'
import { shortNames } from './linux-info.ts'
import type { Command, Session } from './session.ts'
import type { ScriptWorldOptions } from './world.ts'

const SEED_MAX = 0xffff_ffff
/** Latest start time of the stack's clock, leaving room for a script: 2^52 µs is 142 years. */
const START_MAX = 2 ** 52
const ARENA_BYTES_MIN = 1024 * 1024
const ARENA_BYTES_MAX = 1024 * 1024 * 1024

/** Options that must be set before the stack starts. */
type StartupOptions = Partial<Pick<ScriptWorldOptions, 'seed' | 'startUs' | 'addresses' | 'arenaBytes'>>

function readStartupOptions(args: ScriptArguments): StartupOptions {
  const addresses = args.strings('addresses')
  return {
    ...(args.has('seed') ? { seed: args.integer('seed', 0, SEED_MAX) } : {}),
    ...(args.has('startUs') ? { startUs: args.integer('startUs', 0, START_MAX) } : {}),
    ...(args.has('arenaBytes')
      ? { arenaBytes: args.integer('arenaBytes', ARENA_BYTES_MIN, ARENA_BYTES_MAX) }
      : {}),
    ...(addresses === undefined ? {} : { addresses }),
  }
}

/**
 * Sets the given options, and returns the current values. `mtu`, `offload`, `linkBlocked` and `tcp` may be set at any
 * time.
 */
const config: Command = args => {
  const early = readStartupOptions(args)
  const mtu = args.has('mtu') ? args.integer('mtu', MTU_MIN, MTU_MAX) : null
  const offload = args.has('offload') ? args.flag('offload') : null
  const blocked = args.has('linkBlocked') ? args.flag('linkBlocked') : null
  const tcp = args.object('tcp')
  return session => {
    if (session.begun && Object.keys(early).length > 0)
      throw new Misuse(
        'too-late',
        `${Object.keys(early).join(', ')}: the stack has begun; see the command reset`,
      )
    session.options = { ...session.options, ...early }
    if (mtu !== null || offload !== null) setLink(session, mtu, offload)
    if (tcp !== undefined) setTcp(session, tcp)
    if (blocked !== null) session.stack.link.blocked = blocked
    session.runUntilIdle()
    return { value: describeConfig(session) }
  }
}

function setLink(session: Session, mtu: number | null, offload: boolean | null): void {
  const { options } = session
  session.options = { ...options, mtu: mtu ?? options.mtu, offload: offload ?? options.offload }
  if (session.begun) session.stack.link.change(session.options.mtu, session.options.offload)
}

/** Applies the given TCP settings: all of them, or none on error. */
function setTcp(session: Session, given: Readonly<Record<string, unknown>>): void {
  const { options } = session
  try {
    const settings = readTcpSettings(given, { ...TCP_SETTINGS, ...options.tcp }, session.knownControls)
    session.options = { ...options, tcp: { ...options.tcp, ...settings } }
    if (session.begun) session.stack.stack.setTcp(settings)
  } catch (error) {
    if (error instanceof StackError) {
      throw new Misuse(
        'bad-argument',
        error.hint === undefined ? error.message : `${error.message}; ${error.hint}`,
      )
    }
    throw error
  }
}

function describeConfig(session: Session): Record<string, unknown> {
  const { seed, startUs, addresses, arenaBytes, mtu, offload } = session.options
  const linkBlocked = session.begun && session.stack.link.blocked
  const tcp = { ...TCP_SETTINGS, ...session.options.tcp }
  return { seed, startUs, addresses, arenaBytes, mtu, offload, linkBlocked, tcp }
}

/** The snapshot of a socket, in the manner of TCP_INFO. */
const info: Command = args => {
  const fd = readFd(args)
  return session => {
    const snapshot = session.find(fd).info()
    return {
      value: snapshot.caState === undefined ? snapshot : { ...snapshot, ...shortNames(snapshot as TcpInfo) },
    }
  }
}

/** Returns the stack's nonzero counters by part; with `all`, the zero ones too. */
const counters: Command = args => {
  const all = args.flag('all')
  return session => {
    const parts = Object.entries(session.stack.stack.counters()).map(([part, values]) => {
      const entries = Object.entries(values).filter(([, value]) => all || value !== 0)
      return [part, Object.fromEntries(entries)] as const
    })
    return { value: Object.fromEntries(parts) }
  }
}

/** The stack's events since the last time they were requested. */
const events: Command = () => session => ({
  value: session.stack.events.splice(0).map(({ at, level, name, text }) => ({
    at: session.stack.sinceStart(at),
    level,
    name,
    text,
  })),
})

/** Describes the stack for display: interfaces, routes, path MTUs and connections. */
const describe: Command = () => session => ({ value: session.stack.stack.describe() })

/** Returns the time, and the number of captured packets not yet read. */
const now: Command = () => session => ({
  value: session.now,
  sent: session.begun ? session.stack.link.sent.length : 0,
})

/** Closes the stack and restarts at time 0, with the same configuration or another seed. */
const reset: Command = args => {
  const early = readStartupOptions(args)
  return session => {
    const leaked = session.reset()
    session.options = { ...session.options, ...early }
    if (leaked !== null) throw new Error(leaked)
    return { value: 0 }
  }
}

export const INSPECT_COMMANDS: Readonly<Record<string, Command>> = {
  config,
  info,
  counters,
  events,
  describe,
  now,
  reset,
}
