/** The object through which a test starts hosts, lets time pass and causes faults. */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import type * as v from 'valibot'
import { eventWords, optionTexts } from '../file/events/events.ts'
import { cidrAddress } from '../topology/addressing.ts'
import type { ImpairInput } from '../topology/schema.ts'
import { type LabAction, nodeOf } from '../topology/topology.ts'
import type { HostEnd } from './ending.ts'
import { playFaults } from './faults.ts'
import { HostProgram } from './host.ts'
import { warnOnce } from './node/warnings.ts'
import {
  type DrawOptions,
  type HostOrName,
  type HostStopOptions,
  parseOptions,
  programSchema,
  randomFaultsSchema,
  refuse,
  serverSchema,
  sleepMs,
} from './options.ts'
import type { Untyped } from './patches.ts'
import type { SeedRun } from './run.ts'
import type { ServerDescription } from './server/description.ts'
import { RealServer } from './server/real-server.ts'

type LinkFault = { from?: HostOrName; for?: string }
type SimServerOptions = v.InferInput<typeof serverSchema>
type StartOptions = v.InferInput<typeof programSchema>

/**
 * The simulation that a test's function receives. The test uses it to add hosts, inject faults and wait in virtual
 * time.
 *
 * A host's name begins with a letter, and has up to 15 lower-case letters, digits and dashes.
 *
 * Faults do not stack. When a random fault or a fault with `for` ends, it also ends any fault of the same kind on the
 * same target. A stop, a crash and a power-off count as the same kind.
 *
 * After 10,000 immediates and file operations without an idle moment, every further 100 take 1 ms, so that a polling
 * loop can finish. The test fails after 1,000,000 of them, or after as many simulation steps at one instant.
 *
 * These APIs are simulated:
 *
 * - Timers: `setTimeout`, `setInterval`, `timers/promises`, `AbortSignal.timeout`, and the timeouts of sockets, HTTP
 *   and HTTP/2. Immediates take no time, and fake timers are refused.
 * - Time of day: `Date`, `Intl.DateTimeFormat`, `Temporal.Now`, `performance.timeOrigin`, the `Date` header,
 *   `File.lastModified` and file timestamps.
 * - Monotonic clocks: `performance.now`, `mark` and `measure`, `process.hrtime`, `uptime`, `console.time`,
 *   `event.timeStamp` and HTTP/2 pings.
 * - Random numbers: `Math.random`, the names of `mkdtemp`, and in `crypto`: `randomUUID`, `randomBytes`, `randomInt`,
 *   `randomFill`, `getRandomValues` and secret keys.
 * - `node:sqlite`: `'now'` and the other dates, `random()` and `randomblob()`. A host's databases close when it stops.
 * - `node:vm`: dates and `Math.random` in new contexts.
 * - A host's machine: 6 GiB are free, CPU time and event loop delay are zero, and `memoryUsage()` is constant. The test
 *   function sees the real machine.
 * @sealed
 */
export type Sim = Readonly<ReturnType<typeof createSim>>
/**
 * A simulated host, which runs a program and has its own network stack.
 * Its program differs from one under Node in these small ways:
 *
 * - `import` cannot load a `data:` URL or a path with a query string, and fails inside `eval`.
 * - A `.wasm` file can be imported only with `import source` or `import.source()`.
 * - `syncBuiltinESMExports()` does not update named imports.
 * - `structuredClone(process.env)` throws. Write `{ ...process.env }`.
 * - To use a simulated proxy, set `HTTP_PROXY` and `NODE_USE_ENV_PROXY` in `env`, or call `http.setGlobalProxyFromEnv`.
 * - `connect` fails the test on a subclass of `net.Socket` that was made with `util.inherits`. So do HTTP/2's
 *   `respondWithFile` and `respondWithFD`.
 * - File operations pass the errors of some invalid arguments to the callback, where Node would throw. A crash discards
 *   the operations that have not started, and closes the host's files.
 * - A file's timestamp comes from the clock of the host that changes it, and reading changes none. If native code
 *   changes a file, the timestamp is the time at which `stat` first sees the change. Files that existed before the run
 *   appear no newer than its start.
 * - Immediates may run between two timers that are due at the same time.
 * - An event that Node creates gets its `timeStamp` when that property is first read. There are no performance entries
 *   for `gc`.
 * - SQLite keeps `trusted_schema` on, with a warning. If the program turns it off, a call of one of its own functions
 *   in the schema fails the test. So does `'now'` in a `CHECK`, an index or a generated column. Node refuses both.
 * - A stopped program's memory is released, unless a shared object still refers to the program, or it had an open
 *   HTTP/2 stream. Starting a host fails if the heap is 75% full.
 *
 * TypeScript is compiled as with `isolatedModules`, and without plugins. Enums, parameter properties, decorators with
 * metadata, types imported without `import type`, `paths`, `baseUrl` and `extends` work. A file uses its nearest
 * `tsconfig.json`, or else the first of its `references` that includes the file. Each is read once per process. Stack
 * traces use the source maps of the compiler, of `transform`, and of built files outside `node_modules`.
 *
 * The host's interface is `self`, and has no link-local address. Its sockets behave like Node's on Linux:
 *
 * - A `connect` without an answer fails after 127 s, or after 3 s in the seeds whose hosts share a switch.
 * - TCP's buffers start at 64 KiB, and TCP does not probe for a smaller MTU. The option `node: { tcp }` changes both.
 * - A UDP socket holds 256 small datagrams, or more with `recvBufferSize`. The rest of a burst from its own host is
 *   dropped. A burst from another host is delivered, and the verdict reports an `overrun`.
 * - A UDP socket can join 20 IPv4 groups, and also receives the groups of its own family that other sockets of its host
 *   have joined.
 * - The port of an outgoing connection gives `EADDRINUSE` to `listen`, until 60 s after the connection was closed.
 * - Methods that your release of Node lacks, such as `bindSync` on Node 26.1, are missing on a host too.
 *
 * Of its members, `crash`, `powerOff`, `restart`, `pause` and `continue` are asynchronous methods without arguments.
 * @sealed
 */
export type SimHost<Exports = Untyped> = Readonly<ReturnType<typeof createHostHandle<Exports>>>
/**
 * A host that runs a real server. The server's data is in `folder`, and clients connect to `url`.
 *
 * `sim.server` accepts the options `names` and `node` of `sim.host`. A crash or a power-off kills all of the server's
 * processes. While the server does not listen, clients get `ECONNREFUSED`. If a crash or a stop interrupts a start,
 * `sim.server()` or `restart()` resolves then, so check `isRunning`.
 *
 * A client can end the server, as with Redis's `SHUTDOWN`. Putnext accepts an exit with code 0 within one virtual
 * second of any client's request, plus 20 times `workTime`, and notes it in the `log`.
 *
 * The server and its data are in a temporary folder that only the server's user can access. If the test runner is
 * killed, even by SIGKILL to its process group, a watchdog kills the servers and removes the folders. No shared memory
 * remains, except one 56-byte segment if the kill happens during `initdb`.
 * @sealed
 */
export type SimServer = Omit<SimHost, 'run' | 'restarts'> & { readonly url: string }

/** The servers behind the hosts that `sim.server` has returned. */
export const realServers = new WeakMap<SimServer, RealServer>()

const formatEvent = (action: LabAction, target: string, options: object = {}): string =>
  eventWords({ action, targets: [target], options: optionTexts(JSON.parse(JSON.stringify(options))) })

const NO_HOST = 'use "await sim.host(…)", and sim.cut(a, b, { from }) for one direction'

const nameOf = (host: HostOrName): string =>
  typeof host === 'string' ? host : (host?.name ?? refuse(`${host} is not a host: ${NO_HOST}`))

/** A node with services has its options among its keys, or after them. */
async function addNode(run: SeedRun, name: string, { names, restart, ...keys }: StartOptions): Promise<void> {
  if (restart) refuse(`host ${name}: "restart" is for programs, and services do not exit`)
  return run.add(name, keys, undefined, parseOptions(`host ${name}`, programSchema, { names }))
}

function addHost(run: SeedRun, name: string, source: string | object, options?: StartOptions): Promise<void> {
  if (source?.constructor?.name === 'Object') return addNode(run, name, { ...(source as object), ...options })
  if (typeof source !== 'string' && !(source instanceof URL)) refuse(`host ${name}: name its program's file`)
  const { env, args, node = {}, ...settings } = parseOptions(`host ${name}`, programSchema, options ?? {})
  const file = resolve(
    run.settings.directory,
    /^file:/.test(`${source}`) ? fileURLToPath(source) : `${source}`,
  )
  if (!existsSync(file))
    refuse(
      `host ${name}: there is no file ${file}; paths begin at the working directory, or the option "directory"`,
    )
  const folder = join(run.folder, name)
  const program = new HostProgram({
    file,
    args,
    hooks: run.settings.hooks,
    env: { PUTNEXT_DATA: folder, TMPDIR: folder, ...env },
  })
  return run.add(name, node, program, settings)
}

async function addServer(
  run: SeedRun,
  name: string,
  description: ServerDescription,
  options?: SimServerOptions,
): Promise<SimServer> {
  const { node = {}, names } = parseOptions(`server ${name}`, serverSchema, options ?? {})
  const server = new RealServer(run, name, description)
  await run.add(name, node, new HostProgram((incarnation, log) => server.start(incarnation, log)), { names })
  const host = Object.assign(createHostHandle(run, name), {
    url: description.url(name),
    folder: server.folder,
  })
  realServers.set(host, server)
  return host
}

const NO_ARGUMENTS =
  "For a duration, write sim.happen('pause shop for=2s'). For a signal, call stop(). For another program or env, start another host."

function createHostHandle<Exports>(run: SeedRun, name: string) {
  const program = run.programs.get(name)
  /** Arguments are not refused, since a test may pass the method itself to `then`. */
  const plain =
    (method: string, action: string): (() => Promise<void>) =>
    (...args: unknown[]) => {
      if (args[0] !== undefined) warnOnce(method, `${method}() ignores its arguments. ${NO_ARGUMENTS}`)
      return run.happen(`${action} ${name}`)
    }
  return {
    name,
    address: cidrAddress(nodeOf(run.stage.topology, name).addresses[0]!),
    /**
     * The host's data folder, which the program sees as `PUTNEXT_DATA` and `TMPDIR`. It survives restarts, and is new for
     * each run.
     */
    folder: join(run.folder, name),
    /**
     * The most recent lines that the program has printed, with its warnings and its output to file descriptors 1 and 2.
     */
    log: program?.log ?? [],
    /** Number of automatic restarts, which the option `restart` turns on. */
    get restarts(): number {
      return program?.supervisor?.restarts ?? 0
    },
    get isRunning(): boolean {
      return run.isRunning(name)
    },
    /**
     * Runs `work` as part of the host's program, and passes it the program's exports. Rejects with `ERR_HANGUP` if the
     * host stops before `work` has finished.
     */
    run: <T>(work: (exports: Exports) => T | Promise<T>): Promise<T> =>
      program
        ? run.calls.watch(
            `${name}.run()`,
            program.run(work, () => run.isStopped),
          )
        : refuse(`${name} has services, and no program`),
    /**
     * Sends SIGTERM, and kills the host if it is still running after a grace period of 10 s. Resolves when the host is
     * down. Rejects if it ends with a code other than 0, or 128 plus the number of the signal.
     */
    stop: (options?: HostStopOptions): Promise<HostEnd> =>
      run.calls.watch(`${name}.stop()`, run.stopHost(name, options)),
    /**
     * Kills the program. Its stack closes the sockets, so peers get a FIN or a reset. A node with services sends no
     * packet.
     */
    crash: plain('crash', 'kill'),
    /** Stops the program and its stack without sending any packet to its peers. */
    powerOff: plain('powerOff', 'power-off'),
    /** Starts the host again. A host that is still running is crashed first. */
    restart: plain('restart', 'restart'),
    /** Freezes the program and its stack until `continue` is called. */
    pause: plain('pause', 'pause'),
    /** Resumes a paused host. Waiting data arrives before overdue timers fire. */
    continue: plain('continue', 'continue'),
    /**
     * Gives the host's clock an offset or a drift, such as `{ wall: '-5s', speed: 1.01 }`. Without an argument, it
     * removes the offset and stops the drift, but keeps the error that the drift has accumulated. `speed` also affects
     * the delay and rate of the host's links.
     */
    clock: (error?: { wall?: string; speed?: number }) => run.happen(formatEvent('clock', name, error)),
  }
}

export function createSim(run: SeedRun, onlyFaults?: readonly number[]) {
  const { world, lab } = run.stage
  const onLink = (action: LabAction, a: HostOrName, b: HostOrName, { from, ...values }: Untyped = {}) =>
    run.happen(formatEvent(action, `${nameOf(a)}--${nameOf(b)}`, { ...values, from: from && nameOf(from) }))
  return {
    seed: world.seed,
    /** The folder that contains the hosts' data folders. */
    folder: run.folder,
    /** Virtual time since the start, in ms. */
    get now(): number {
      return world.nowMs
    },
    /**
     * Starts a host. `source` is either the path of a Node.js program, or an object with the keys of a node in a lab
     * file, such as `services`. The service `nfs` serves real files, so its packets differ between runs. If the test
     * runs as root, give that service `squash: 'none'`.
     *
     * It resolves when the program has loaded or exited. The options are `env`, `args`, `names` for further DNS names,
     * `node` for the keys of a lab's node, and `restart`. `restart: true` restarts the program after a failure, and is
     * short for `{ after: '1s', limit: 10 }`. The delay doubles up to one minute, and the test fails after `limit`
     * failures in a row.
     */
    host<Exports = Untyped>(
      name: string,
      source: string | object,
      options?: StartOptions,
    ): Promise<SimHost<Exports>> {
      const host = addHost(run, name, source, options).then(() => createHostHandle<Exports>(run, name))
      return run.calls.watch('sim.host()', host)
    },
    /** Starts a real server that is installed on this machine, such as `postgres()`, as a host in virtual time. */
    server: (name: string, description: ServerDescription, options?: SimServerOptions): Promise<SimServer> =>
      run.calls.watch('sim.server()', addServer(run, name, description, options)),
    /** Returns the host with this name. */
    node: (name: string): SimHost => createHostHandle(run, name),
    /** Lets virtual time pass. `time` is a number of milliseconds, or a text such as `'5s'`. */
    sleep: (time: string | number) => run.calls.watch('sim.sleep()', world.delay(sleepMs(time))),
    /**
     * Separates the groups from each other, and from all other hosts. It replaces the previous partition: after
     * `partition(a)`, `partition(b)` reconnects `a`. To isolate both, call `partition(a, b)`.
     */
    partition: (...groups: (HostOrName | readonly HostOrName[])[]) =>
      run.happen(`partition ${groups.map(one => [one].flat().map(nameOf)).join(' ')}`),
    /** Ends the partition and all cuts. */
    async heal(): Promise<void> {
      await run.happen('heal')
      for (const link of lab.linkStatus().down) await run.happen(`join ${link}`)
    },
    /**
     * Drops the packets between two hosts. With `from`, only that host's packets are dropped. With `for`, the cut ends
     * after that time.
     */
    cut: (a: HostOrName, b: HostOrName, options?: LinkFault) => onLink('cut', a, b, options),
    /** Ends the cut between two hosts. */
    join: (a: HostOrName, b: HostOrName) => onLink('join', a, b),
    /** Changes settings of the link between two hosts, such as `{ loss: '5%' }`. Other settings stay as they are. */
    impair: (a: HostOrName, b: HostOrName, values: ImpairInput & LinkFault) =>
      onLink('impair', a, b, { ...values, keep: 'yes' }),
    /** Restores the settings of the link between two hosts. A cut or partition stays in effect. */
    reset: (a: HostOrName, b: HostOrName) => run.resetLink(`${nameOf(a)}--${nameOf(b)}`),
    /** Runs an event in the syntax of lab files, such as `pause shop for=2s`. Its `reset` also ends cuts. */
    happen: (event: string) => run.happen(event),
    /** Injects random faults, which depend on the seed. All of them have ended when the promise resolves. */
    faults(options: DrawOptions): Promise<void> {
      const plan = parseOptions('faults', randomFaultsSchema, {
        ...options,
        hosts: options?.hosts?.map(nameOf),
      })
      return run.calls.watch('sim.faults()', playFaults(run, plan, onlyFaults))
    },
    /** Runs `work` with the real timers and network of Node.js, while the virtual clock is stopped. */
    outside: <T>(work: () => T | Promise<T>): Promise<T> => run.driver.exclusive(work),
  }
}
