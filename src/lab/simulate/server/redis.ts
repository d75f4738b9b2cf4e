/** Redis or Valkey as a host. */
import { relative } from 'node:path'
import * as v from 'valibot'
import { parseOptions, refuse } from '../options.ts'
import type { ServerDescription } from './description.ts'

const optionsSchema = v.strictObject({
  /** The path of the server. Default: `redis-server`, or else `valkey-server`. */
  program: v.optional(v.string()),
  /**
   * Settings of `redis.conf`. By default, acknowledged writes survive a crash. For a cache that is empty after a
   * restart, use `{ appendonly: false, save: '' }`.
   */
  settings: v.optional(
    v.record(v.string(), v.union([v.string(), v.number(), v.boolean(), v.array(v.string())])),
    {},
  ),
})

/** Options of {@link redis}. */
export type RedisOptions = v.InferInput<typeof optionsSchema>

/** Acknowledged writes outlast a crash. */
const DEFAULT_SETTINGS = { appendonly: true, appendfsync: 'always' }

/** Settings that would let the server leave its folder, reach a real network, hide its log, or run threads at once. */
const FIXED_SETTINGS =
  /^(port|bind|tls-.*|rdma-.*|unixsocket.*|dir|include|daemonize|supervised|pidfile|logfile|syslog-.*|cluster-.*|replicaof|slaveof|sentinel|io-threads.*|jemalloc-bg-thread)$/

/** Settings whose value is a list of words. Any other value is one word, even if it has spaces. */
const LIST_SETTINGS =
  /^(user|rename-command|loadmodule|save|client-output-buffer-limit|oom-score-adj-values|latency-tracking-info-percentiles|shutdown-on-sig(int|term))$/

/** The ready line is a notice, so the server logs those at least. These patterns match the lines below a level. */
const QUIET_LEVELS = new Map([
  ['warning', /^\d+:[A-Z] \d+ \w+ \d+ [\d:.]+ [*.-] /],
  ['nothing', /^/],
])

type RedisValue = string | number | boolean | readonly string[]

/** Returns the words of each line that a setting would have in redis.conf. */
function configLines(key: string, value: RedisValue = []): string[][] {
  return [value].flat().map(line => {
    const text = typeof line === 'boolean' ? (line ? 'yes' : 'no') : String(line)
    if (!LIST_SETTINGS.test(key) || text.trim() === '') return [text]
    return [...text.matchAll(/"([^"]*)"|'([^']*)'|\S+/g)].map(([all, two, one]) => two ?? one ?? all)
  })
}

/** Returns the name and a password of each user that the settings define, if the password is not hashed. */
function parseLogins({ requirepass, user }: Readonly<Record<string, RedisValue>>): [string, string][] {
  const logins = configLines('user', user).map(([name, ...rules]): [string, string] => [
    name!,
    rules.findLast(rule => rule.startsWith('>'))?.slice(1) ?? '',
  ])
  return [...logins, ['default', String(requirepass || '')]]
}

const encodeRequest = (...words: string[]): string =>
  `*${words.length}\r\n${words.map(word => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`

/** Without the append-only file, a signal saves the data only under some settings, which clients can also change. */
function snapshotSettings(settings: Readonly<Record<string, RedisValue>>): ServerDescription['snapshot'] {
  const last = (key: string): string | undefined => configLines(key, settings[key]).at(-1)?.join(' ')
  if (last('appendonly')?.toLowerCase() !== 'no') return undefined
  const nameOf = (command: string): string =>
    configLines('rename-command', settings['rename-command']).find(
      ([old]) => old!.toUpperCase() === command,
    )?.[1] ?? command
  // Each user tries both commands, since it may be allowed only one of them.
  const saving = encodeRequest(nameOf('SHUTDOWN'), 'SAVE') + encodeRequest(nameOf('SAVE'))
  const logins = parseLogins(settings).map(login => encodeRequest(nameOf('AUTH'), ...login))
  return {
    request: ['', ...logins].map(login => login + saving).join(''),
    file: last('dbfilename') ?? 'dump.rdb',
    isForgotten: /^\s*$/.test(last('save') ?? 'default'),
  }
}

/** The arguments of such a `CONFIG SET`, in RESP or inline. */
const STOPS_SYNCING =
  /\s(?:appendfsync\s+(?:\$\d+\s+)?"?(?:everysec|no)|no-appendfsync-on-rewrite\s+(?:\$\d+\s+)?"?yes)\b/i

/** Without the append-only file, a crash loses as much as a power-off, since Redis syncs its snapshots. */
function isDurable(settings: Parameters<typeof snapshotSettings>[0]): boolean {
  const last = (key: string): string | undefined => configLines(key, settings[key]).at(-1)?.[0]?.toLowerCase()
  if (last('appendonly') === 'no') return true
  return (last('appendfsync') ?? 'always') === 'always' && last('no-appendfsync-on-rewrite') !== 'yes'
}

/**
 * Describes a real Redis or Valkey server that a simulation can run as one of its hosts. The server must be installed.
 *
 * - Write a setting of several words as one string, and a repeated setting as an array:
 *   `{ user: ['default off', 'app on >secret ~* +@all'] }`. Settings for addresses, folders, the log's destination,
 *   replication and I/O threads are refused.
 * - The host's `url` has the form `redis://cache:6379`. It contains the password of the user `default`, if the settings
 *   have it as plain text.
 * - A `loglevel` of `warning` or `nothing` only filters the host's `log`. The server runs with `notice`, because
 *   Putnext needs its ready line.
 * - Redis loads its data at once. To get `LOADING`, set `'key-load-delay': 50000`,
 *   `'loading-process-events-interval-bytes': 1024` and `appendonly: false`. Each key of its snapshot then takes 50 ms,
 *   and Redis answers after each KiB.
 * - A `BLPOP` ends at the first wake-up after its timeout.
 * - The results of `SPOP`, the order of `SCAN` and the output of `INFO` are the same in each run of a seed. `INFO`
 *   shows no CPU time and no resident memory. Its fields about the machine, such as `os`, are real.
 * @throws StackError if an option is invalid, or sets something that the simulation controls
 */
export function redis(options: RedisOptions = {}): ServerDescription {
  const { program, settings } = parseOptions('redis', optionsSchema, options)
  for (const key of Object.keys(settings)) {
    if (!/^[a-z][a-z\d_.-]*$/.test(key))
      refuse(`redis: write the setting "${key}" in lower case, as in redis.conf`)
    if (FIXED_SETTINGS.test(key)) refuse(`redis: the simulation chooses ${key}: leave that setting out`)
  }
  const { loglevel, 'tcp-keepalive': idle = 300 } = settings
  if (typeof idle !== 'number') refuse('redis: tcp-keepalive must be a number')
  const [, password] = parseLogins(settings).find(([name]) => name === 'default')!
  const login = password ? `:${encodeURIComponent(password)}@` : ''
  const hiddenLines = QUIET_LEVELS.get(String(loglevel).toLowerCase())
  const snapshot = snapshotSettings(settings)
  return {
    programs: program ? [program] : ['redis-server', 'valkey-server'],
    packages:
      'the package redis-server or valkey-server, from Debian or conda-forge, or give its path in the option "program"',
    port: 6379,
    socket: 'redis.sock',
    args({ data, socket }) {
      // INFO and CLIENT LIST show the socket's path, so it must be the same in every run.
      const fixed = { port: 0, unixsocket: relative(data, socket), 'jemalloc-bg-thread': false }
      const all = Object.entries({
        ...DEFAULT_SETTINGS,
        ...settings,
        ...fixed,
        ...(hiddenLines && { loglevel: 'notice' }),
      })
      return all.flatMap(([key, value]) => configLines(key, value).flatMap(words => [`--${key}`, ...words]))
    },
    isDurable: isDurable(settings),
    stopsSyncing: STOPS_SYNCING,
    ready: /ready to accept connections/i,
    ...(hiddenLines && { hiddenLines }),
    ...(snapshot && { snapshot }),
    url: host => `redis://${login}${host}:6379`,
    // Redis derives the interval and the count in this way.
    ...(idle > 0 && { keepAlive: { idle, interval: Math.max(1, Math.floor(idle / 3)), count: 3 } }),
    checkLine(line) {
      if (/monotonic clock: (?!POSIX)/.test(line))
        refuse(
          "redis: this build reads the CPU's counter, which is real time. Use one without USE_PROCESSOR_CLOCK",
        )
    },
  }
}
