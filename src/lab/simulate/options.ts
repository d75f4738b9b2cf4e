/** The options of simulated tests. They are checked as lab files are. */

import * as v from 'valibot'
import type { KeyPath } from '../../node/config/schema-keys.ts'
import { ConfigError, ConfigFile, formatKeyPath } from '../../node/config/yaml-reader.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { parseTimeMs } from '../../stack/base/text/units.ts'
import { DEVIATION_KINDS } from '../../stack/base/verdict-rules.ts'
import { impairSchema } from '../topology/impair-schema.ts'

const TIME_MESSAGE = "must be a time, as '20min', or milliseconds"
const toMs = (time: string | number): number => (typeof time === 'string' ? parseTimeMs(time) : time)
export const durationSchema = v.pipe(
  v.union([v.number(), v.string()], TIME_MESSAGE),
  v.transform(toMs),
  v.finite(TIME_MESSAGE),
)
const period = v.pipe(durationSchema, v.minValue(1, 'must be at least 1ms'))
const seed = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(2 ** 32 - 1))
const modules = v.optional(v.array(v.union([v.string(), v.record(v.string(), v.unknown())])))
const labKeysSchema = v.optional(v.record(v.string(), v.unknown()))
/** Most seeds of one test, whose results are all kept. */
export const SEEDS_MAX = 1e6
const NAMES_MAX = 256
export const NETWORK_FAULTS = ['partition', 'cut', 'impair']
export const DEFAULT_FAULTS = ['partition', 'cut', 'impair', 'crash', 'power-off', 'pause'] as const

export const simulateSchema = v.strictObject({
  /** The number of seeds to run, or a list of seeds. The lowest seed is 1. */
  seeds: v.optional(v.union([v.pipe(seed, v.maxValue(SEEDS_MAX)), v.pipe(v.array(seed), v.nonEmpty())]), 1),
  /** The link between each pair of hosts, with keys such as `delay` (default: 1 ms), `loss`, `rate` and `mtu`. */
  link: v.optional(v.strictObject({ ...impairSchema.entries, mtu: v.optional(v.number()), modules }), {}),
  /** `nodes`, `modules` and `autopush`, as in a lab file. */
  lab: v.optional(v.strictObject({ nodes: labKeysSchema, autopush: labKeysSchema, modules }), {}),
  /** Maximum virtual duration of a run. */
  limit: v.optional(period, '24h'),
  /**
   * Maximum real time to wait while the virtual clock is stopped. For a server's initial data, it applies to each
   * statement.
   */
  realLimit: v.optional(period, '30s'),
  /** Base folder for relative paths, and for the recordings in `.putnext`. */
  directory: v.optional(v.string(), '.'),
  /**
   * True records every run, and false records no run. By default only a failing seed is recorded. Its recording keeps
   * at least the last 100,000 entries, but at most about 10,000 for a single instant. A second test that fails with the
   * same seed gets a name such as `seed-17-2.jsonl.gz`.
   */
  record: v.optional(v.boolean()),
  /**
   * Runs each passing seed again, and fails if the two runs differ. The hosts' folders have the same paths in both
   * runs. Warnings about deprecated or experimental features are ignored, because Node prints each only once.
   *
   * To compare files, return their contents from the test function. After 128 MiB of packets, only the hash is
   * compared, so a longer run with TLS always fails. For TLS on a link with a `rate`, use RSA or Ed25519 keys, because
   * ECDSA signatures vary in length.
   */
  twice: v.optional(v.boolean(), false),
  /** Prints the effects of up to 64 faults, and the number of different runs, once all seeds have passed. */
  summary: v.optional(v.boolean()),
  /**
   * Fails a seed whose verdict has a warning, and a test with a fault that acted on nothing in any seed. Otherwise
   * these are warnings, with the codes `PUTNEXT_DEVIATION` and `PUTNEXT_UNMATCHED`.
   */
  strict: v.optional(v.boolean()),
  /**
   * The kinds of deviation that the test asks for. They cause no warning. `unmatched` accepts idle faults,
   * and `untracked` accepts data that a simulated power-off cannot lose.
   */
  expect: v.optional(v.array(v.picklist([...DEVIATION_KINDS, 'unmatched', 'untracked']))),
  /**
   * Maximum virtual duration of a file operation or other background work. Synchronous calls, `opendir` and calls from
   * the test function take no time. A crash during `copyFile` leaves a partial copy. Without this option,
   * concurrent operations still finish in an order that the seed chooses, but at the same instant. An asynchronous
   * `fsync` or `fdatasync` takes its own time in addition, also without this option.
   */
  workTime: v.optional(
    v.pipe(
      durationSchema,
      v.minValue(0.01, 'must be at least 10us'),
      v.maxValue(6e4, 'must be at most 1min'),
    ),
  ),
})

const restartSchema = v.strictObject({
  after: v.optional(period, '1s'),
  limit: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(1e6)), 10),
})

/** The options of every kind of host. */
export const hostEntries = {
  /**
   * Further DNS names. Case and a trailing dot are ignored. Not `localhost`, a wildcard or another host's name.
   *
   * Record types other than addresses give `ENODATA`, and unknown names give `ENOTFOUND`.
   */
  names: v.optional(
    v.pipe(v.array(v.string()), v.maxLength(NAMES_MAX, `must have at most ${NAMES_MAX} names`)),
    [],
  ),
  /**
   * Restarts the program after a failure. After `exit(0)`, `stop()`, `crash()` or `powerOff()`, the host stays down. A
   * paused host restarts only once it is resumed. Setting `process.exitCode` causes no restart, and fails the test at
   * its end. Work that cannot be simulated still fails the test.
   *
   * The delay `after` doubles up to one minute. Once the program has run for 10 s, the count of failures is reset. The
   * test fails if the program has never loaded by its end.
   */
  restart: v.optional(
    v.union([v.boolean(), restartSchema], "must be true, or as { after: '1s', limit: 10 }"),
    false,
  ),
  node: labKeysSchema,
}

export const programSchema = v.strictObject({
  env: v.optional(v.record(v.string(), v.string()), {}),
  args: v.optional(v.array(v.string()), []),
  ...hostEntries,
})

export const serverSchema = v.omit(v.strictObject(hostEntries), ['restart'])

export const stopSchema = v.strictObject({
  /** SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1 or SIGUSR2. */
  signal: v.optional(v.picklist(['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2']), 'SIGTERM'),
  /** Virtual time after which the host is killed. */
  grace: v.optional(
    v.pipe(
      durationSchema,
      v.check(ms => !(ms < 0), 'must not be negative'),
    ),
    '10s',
  ),
})

export const randomFaultsSchema = v.strictObject({
  /** The time in which faults are injected. */
  for: period,
  /** Injects one fault per interval. Without it, there are up to ten faults. */
  every: v.optional(period),
  /** Default: `partition`, `cut`, `impair`, `crash`, `power-off` and `pause`. You can also list `clock`. */
  kinds: v.optional(v.pipe(v.array(v.picklist([...DEFAULT_FAULTS, 'clock'])), v.nonEmpty()), [
    ...DEFAULT_FAULTS,
  ]),
  hosts: v.optional(v.pipe(v.array(v.string()), v.nonEmpty())),
})

export type RestartPolicy = v.InferOutput<typeof restartSchema>
/** JavaScript, with its source map as an object or as JSON. */
export interface TransformedCode {
  readonly code: string
  readonly map?: object | string | null | undefined
}

export interface LoaderHooks {
  /**
   * Returns the JavaScript for a file, or undefined to load it as usual. It must be synchronous, and is also called for
   * the files of packages. The result is cached until the file changes, so use the same function in all tests. Jest's
   * coverage does not count a transformed file. c8 and Node count it only if you return `{ code, map }`.
   */
  readonly transform?:
    | ((text: string, file: string) => TransformedCode | string | null | undefined)
    | undefined
  /**
   * Returns an absolute path or another name to import, or undefined to resolve the name as usual. It must be
   * synchronous, and is also called for the imports of packages.
   */
  readonly resolve?: ((name: string, from: string) => string | null | undefined) | undefined
}

export type HostOrName = string | { readonly name: string }
/**
 * The options of `simulate`. Write durations as strings, such as `'20min'`.
 *
 * The simulated disk works as follows. Half of the power-offs leave a file exactly as it was at some moment
 * since its last sync. In the other half, its sectors reach the disk in any order, or not at all.
 *
 * A write with `O_SYNC` or `O_DSYNC` (`'as'`, `'rs+'`) is durable at once, but protects only its own sectors.
 * `writeFile` and `copyFile` truncate the file first, so a power-off can leave it empty or short. Parts that were
 * appended or truncated may hold zeros. Synced bytes are safe unless a later change has overwritten or truncated them.
 * Changes of modes and owners are never undone.
 *
 * Putnext keeps a copy of each changed file in memory. It remembers the file's last 1,024 unsynced changes,
 * and up to 32 MiB of the data that they replaced. A power-off does not return to an older version, but a file that has
 * only grown can still end anywhere.
 *
 * After every 32 MiB of changes, all files count as synced. Creating, renaming or removing a name counts as 1 KiB. If
 * the changed files are larger than 128 MiB in total at that point, a later power-off fails the test.
 *
 * `limit`, `realLimit`, `grace`, and the times of `sim.sleep` and `sim.faults` also accept a number of milliseconds.
 */
export type SimulateOptions = v.InferInput<typeof simulateSchema> &
  LoaderHooks & {
    /**
     * Aborts the test as the runner's timeout does. Recording then begins after half a second of real time. Pass the
     * test's signal in concurrent tests of vitest, and in a test of `node:test` that imports Putnext only after it has
     * started.
     */
    signal?: AbortSignal | undefined
  }
export type SimulateSettings = v.InferOutput<typeof simulateSchema> & {
  readonly features: Features
  readonly hooks: LoaderHooks
  /** The file, line and column of the call of `simulate`. */
  readonly callSite: string
}
/**
 * The options of `sim.faults`, which injects random faults.
 *
 * With `every`, there are up to 4,096 faults. Each lasts between a twentieth of the interval and four times the
 * interval. `partition`, `cut` and `impair` need at least two hosts. `clock` sets clocks wrong by up to a day, and
 * makes them drift by up to 0.5%.
 *
 * Once a host has changed a file, or with `workTime`, half of its crashes and power-offs are timed to interrupt a
 * change to a file. They can even interrupt a synchronous call such as `writeFileSync`, which then throws as
 * `process.exit()` does.
 */
export type DrawOptions = Omit<v.InferInput<typeof randomFaultsSchema>, 'hosts'> & {
  /** Only these hosts and their links fail. */
  hosts?: readonly HostOrName[]
}

/**
 * The options of a host's `stop`. A node with services shuts down as in a lab, and refuses both options.
 *
 * As in Node, a program without a handler ignores SIGUSR1. A program with a handler waits for background work, and for
 * timers and sockets on which it has not called `unref()`. It then emits `beforeExit` and `exit`. Unlike in Node, an
 * open `MessagePort` or `BroadcastChannel` does not keep it running.
 *
 * A paused host is resumed, so that it can handle the signal. For a host that is down, `stop` resolves at once with the
 * way it ended. A second `stop` sends another signal, and the grace period that ends first applies. `sim.happen('stop
 * shop for=5s')` stops a host with the defaults, and starts it 5 s after it has ended.
 *
 * To send a signal without a grace period, call `host.run(() => process.kill(process.pid, 'SIGHUP'))`. The program may
 * then end by that signal, or exit with 128 plus its number. A program that kills itself unasked fails the test. With
 * the option `restart`, the host restarts after either.
 */
export type HostStopOptions = v.InferInput<typeof stopSchema>

export const restartPolicy = (restart: boolean | RestartPolicy): RestartPolicy | undefined =>
  restart === true ? v.parse(restartSchema, {}) : restart || undefined

export function refuse(message: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', message)
}

const YAML_ADVICE = /; write (each entry as "KEY|\[.*\], or begin each entry).*/g

/** The option `link` becomes every link of the lab, and most of its keys go under `impair`. */
function optionPath(path: KeyPath): KeyPath {
  const [key, index, ...rest] = path
  if (key !== 'links' || typeof index !== 'number') return path
  return ['link', ...(rest[0] === 'impair' ? rest.slice(1) : rest)]
}

/** Gives a value to a reader of files. Its diagnostics lose their lines and columns, which only a file has. */
export function readAsFile<T>(call: string, value: unknown, read: (text: string) => T): T {
  try {
    return read(JSON.stringify(value))
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    const lines = error.byPath().map(({ path, message }) => {
      const where = formatKeyPath(optionPath(path))
      return `${call}: ${where && `${where}: `}${message}`
    })
    return refuse(lines.join('\n').replace(YAML_ADVICE, ''))
  }
}

export const parseOptions = <S extends v.GenericSchema>(
  call: string,
  schema: S,
  value: unknown,
): v.InferOutput<S> => readAsFile(call, value, text => new ConfigFile(call, text).check(schema))

export const sleepMs = (time: string | number): number =>
  Number.isFinite(toMs(time)) && toMs(time) >= 0 ? toMs(time) : refuse(`sleep: "${time}" ${TIME_MESSAGE}`)
