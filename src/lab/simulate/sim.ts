/** The object through which a test starts hosts, lets time pass and causes faults. */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import type * as v from 'valibot'
import { cidrAddress } from '../file/addressing.ts'
import type { ImpairInput } from '../file/schema.ts'
import { type LabAction, nodeOf } from '../file/topology.ts'
import { playFaults } from './faults.ts'
import { eventOf, HostProgram, hostOf, type SimHost } from './host.ts'
import {
  checked,
  type DrawOptions,
  drawSchema,
  type HostOrName,
  programSchema,
  refuse,
  sleepMs,
} from './options.ts'
import type { Untyped } from './patches.ts'
import type { SeedRun } from './run.ts'

type LinkFault = { from?: HostOrName; for?: string }
type StartOptions = v.InferInput<typeof programSchema>

export interface Sim {
  readonly seed: number
  /** Virtual time since the start, in ms. */
  readonly now: number
  /** Starts a program, and resolves when its file has loaded. */
  host<Exports = Untyped>(name: string, file: string | URL, options?: StartOptions): Promise<SimHost<Exports>>
  /** Starts a node with the keys that it has in a lab file, such as `services`. */
  host(name: string, node: Record<string, unknown>): Promise<SimHost<never>>
  node(name: string): SimHost
  sleep(time: string | number): Promise<void>
  /** Separates the groups from each other, and from all other hosts. */
  partition(...groups: (HostOrName | readonly HostOrName[])[]): Promise<void>
  /** Ends the partition and all cuts. */
  heal(): Promise<void>
  cut(a: HostOrName, b: HostOrName, options?: LinkFault): Promise<void>
  join(a: HostOrName, b: HostOrName): Promise<void>
  /** Changes these values of a link, and keeps its others. */
  impair(a: HostOrName, b: HostOrName, values: ImpairInput & LinkFault): Promise<void>
  /** Returns a link to the option `link`. */
  reset(a: HostOrName, b: HostOrName): Promise<void>
  /** Plays an event of lab files, as `pause shop for=2s`. */
  happen(event: string): Promise<void>
  /** Plays faults that the seed draws. All are over when it resolves. */
  faults(options: DrawOptions): Promise<void>
  /** Runs `work` with Node's real timers and network, while the clock stands. */
  outside<T>(work: () => T | Promise<T>): Promise<T>
}

const nameOf = (host: HostOrName): string =>
  typeof host === 'string' ? host : (host?.name ?? refuse(`${host} is not a host: use "await sim.host(…)"`))

function addHost(run: SeedRun, name: string, source: string | object, options?: StartOptions): Promise<void> {
  if (source?.constructor?.name === 'Object' && options === undefined) return run.add(name, source as object)
  if (typeof source !== 'string' && !(source instanceof URL)) refuse(`host ${name}: name its program's file`)
  const { env, args, node = {} } = checked(`host ${name}`, programSchema, options ?? {})
  const file = resolve(
    run.settings.directory,
    /^file:/.test(`${source}`) ? fileURLToPath(source) : `${source}`,
  )
  if (!existsSync(file))
    refuse(`host ${name}: there is no file ${file}; paths begin at the option "directory"`)
  const folder = join(run.folder, name)
  const program = new HostProgram({ file, args, env: { PUTNEXT_DATA: folder, TMPDIR: folder, ...env } })
  return run.add(name, node, program)
}

export function simOf(run: SeedRun, onlyFaults?: readonly number[]): Sim {
  const { world, lab } = run.stage
  const node = (name: string): SimHost =>
    hostOf(run, name, cidrAddress(nodeOf(lab.topology, name).addresses[0]!), join(run.folder, name))
  const onLink =
    (action: LabAction, fixed = {}) =>
    (a: HostOrName, b: HostOrName, { from, ...values }: LinkFault = {}) => {
      const options = { ...values, ...fixed, from: from && nameOf(from) }
      return run.happen(eventOf(action, [`${nameOf(a)}--${nameOf(b)}`], options))
    }
  return {
    seed: world.seed,
    get now() {
      return world.nowMs
    },
    async host(name: string, source: string | object, options?: StartOptions): Promise<Untyped> {
      await addHost(run, name, source, options)
      return node(name)
    },
    node,
    sleep: time => world.delay(sleepMs(time)),
    partition: (...groups) =>
      run.happen(`partition ${groups.map(one => [one].flat().map(nameOf)).join(' ')}`),
    async heal() {
      await run.happen('heal')
      for (const link of lab.linkStatus().down) await run.happen(`join ${link}`)
    },
    cut: onLink('cut'),
    join: onLink('join'),
    impair: onLink('impair', { keep: 'yes' }),
    reset: onLink('reset'),
    happen: event => run.happen(event),
    faults: plan =>
      playFaults(
        run,
        checked('faults', drawSchema, { ...plan, hosts: plan?.hosts?.map(nameOf) }),
        onlyFaults,
      ),
    outside: work => run.driver.exclusive(async () => work()),
  }
}
