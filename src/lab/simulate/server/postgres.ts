/** PostgreSQL as a host. */
import { existsSync, readdirSync } from 'node:fs'
import { dirname } from 'node:path'
import * as v from 'valibot'
import { warnOnce } from '../node/warnings.ts'
import { durationSchema, parseOptions, refuse } from '../options.ts'
import { type ServerDescription, START_MS_MAX } from './description.ts'
import { loadCommands } from './postgres-data.ts'
import { stopsSyncing, stopsSyncingIn } from './postgres-syncing.ts'

const DEBIAN = '/usr/lib/postgresql'
const name = v.pipe(v.string(), v.regex(/^[\w-]{1,63}$/, 'must consist of letters, digits, "_" and "-"'))

const optionsSchema = v.strictObject({
  /** The path of `postgres`. By default, it is looked up on `PATH`, in the conda environment and in Debian's folder. */
  program: v.optional(v.string()),
  /** The name of the superuser. The server accepts any password. */
  user: v.optional(name, 'postgres'),
  database: v.optional(name, 'postgres'),
  /** SQL files and dumps that are loaded in order. Paths are relative to the option `directory` of `simulate`. */
  files: v.optional(v.array(v.string()), []),
  /** SQL statements that run after the files. */
  sql: v.optional(v.string()),
  /**
   * Virtual duration of each start, up to 4 minutes. Meanwhile clients get the error 57P03. By default, only a restart
   * under `workTime` or after `stop()` takes time. Without `fsync`, a start takes none.
   */
  startTime: v.optional(
    v.pipe(durationSchema, v.minValue(0), v.maxValue(START_MS_MAX, 'must be at most 4min')),
  ),
  /** Server settings, such as `{ lock_timeout: '5s' }`. The locale is `C.UTF-8`, and the time zone is UTC. */
  settings: v.optional(v.record(v.string(), v.union([v.string(), v.number(), v.boolean()])), {}),
})

/**
 * Options of {@link postgres}. These rules apply to `files`:
 *
 * - `psql` runs SQL, as the test's own user. `pg_restore` loads the other formats of `pg_dump`, and must be in the same
 *   folder as the server's program. The only supported compression is gzip.
 * - For a dump made with `--create`, give its database's name in `database`. Its locale must be installed. The output
 *   of `pg_dumpall` creates its own superuser, so set `user` to another name.
 * - A file has at most 500 MB, and must not end within a transaction.
 * - A file is in UTF-8, or in UTF-16 with a byte order mark. For another encoding, it must begin with a line such as
 *   `SET client_encoding = 'LATIN1';`, as dumps do.
 * - `\ir` includes a file relative to the including one. The paths of `\i` and `\copy` are relative to the option
 *   `directory` of `simulate`. An included file must be neither compressed nor in UTF-16.
 * - Putnext notices changes in included files. A script that uses `\cd` or computes a path is loaded again for each
 *   seed.
 *
 * During the load, the clock shows 1 January 2026, 00:00 UTC, and moves only while a statement waits. After a
 * `pg_sleep`, timestamps therefore lie in the future of each run. Timestamps can differ between processes only if one
 * statement reads the clock more than ten million times. The load fails if one statement computes for longer than
 * `realLimit`, or waits for more than an hour of virtual time.
 */
export type PostgresOptions = v.InferInput<typeof optionsSchema>

/** Settings that spare the simulation work which no client sees. */
const DEFAULT_SETTINGS = {
  autovacuum: 'off',
  bgwriter_delay: '10s',
  max_logical_replication_workers: 0,
}

/** Settings that would let the server leave its folder, or leave memory behind. */
const FIXED_SETTINGS =
  /^(listen_addresses|port|unix_socket_.*|data_directory|config_file|external_pid_file|.*shared_memory_type)$/

/** Settings that can hide the ready line, each with the values that do not, and an example of those. */
const LOG_SETTINGS: Readonly<Record<string, readonly [RegExp, string]>> = {
  log_min_messages: [/^(?!fatal|panic)/i, "'log'"],
  logging_collector: [/^(of|f|n|0)/i, "'off'"],
  log_destination: [/stderr/i, "'stderr'"],
  lc_messages: [/^(C|POSIX|en(_.*)?|)(\..*)?$/, "'C'"],
}

/** SET, ALTER SYSTEM, ALTER ROLE, set_config(), and the options of a connection. */
const TCP_SETTING =
  /(?:\bset\s+(?:session\s+|local\s+)?"?|set_config\s*\(\s*'|-c\s*|--|\0)(tcp[_-](?:keepalives[_-](?:idle|interval|count)|user[_-]timeout))(?:"?\s*=|"?\s+to\b|'|\0\d)/i

/** The same ways, for the settings that let the server acknowledge a commit before it is safe. */
const STOPS_SYNCING =
  /(?:\bset\s+(?:session\s+|local\s+)?"?|set_config\s*\(\s*'|-c\s*|--|\0)(?:synchronous[_-]commit|fsync|full_page_writes)(?:"?\s*=|"?\s+to\b|'\s*,|\0)\s*['"]?(?:of|f|n|0|\$)/i

/** The server accepts such a setting and ignores it, since its own socket is not TCP. */
function warnOfTcpSettings(text: string): void {
  const setting = TCP_SETTING.exec(text)?.[1]?.toLowerCase().replaceAll('-', '_')
  if (setting === undefined) return
  const advice =
    setting === 'tcp_user_timeout' ? 'It is not simulated.' : 'Put it into the option "settings".'
  warnOnce(setting, `postgres: ${setting} has no effect when SQL or a connection sets it. ${advice}`)
}

function checkLogging(settings: Readonly<Record<string, unknown>>): void {
  for (const [key, [allowed, example]] of Object.entries(LOG_SETTINGS))
    if (key in settings && !allowed.test(String(settings[key])))
      refuse(
        `postgres: with ${key} = ${settings[key]}, the simulation cannot read in the log when the server is ready: write ${example}, or leave it out`,
      )
}

function debianPrograms(): string[] {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN) : []
  return versions.sort((a, b) => Number(b) - Number(a)).map(version => `${DEBIAN}/${version}/bin/postgres`)
}

/**
 * Describes a real PostgreSQL server that a simulation can run as one of its hosts. PostgreSQL must be installed.
 *
 * `initdb` and `psql` must be in the same folder as the server's program. The first seed in a process takes longer,
 * because it runs `initdb`. Autovacuum and the workers for logical replication are off by default.
 *
 * TCP keep-alive ends the session of a dead client after about two hours, as on Linux. To change this time, set
 * `tcp_keepalives_idle`, `tcp_keepalives_interval` and `tcp_keepalives_count` to numbers in `settings`. These settings
 * and `tcp_user_timeout` have no effect if they come from `SET`, `set_config()`, `ALTER SYSTEM`, `ALTER ROLE`,
 * `ALTER DATABASE` or the options of a connection. Putnext prints a warning when it sees such a statement or option.
 *
 * Putnext needs the server's log to see that it is ready. It therefore refuses `logging_collector`, a `log_destination`
 * without `stderr`, a `log_min_messages` of `fatal` or `panic`, and an `lc_messages` that is not English. Settings for
 * addresses, folders and shared memory are refused too.
 *
 * The date and identifier that `initdb` gives the cluster are equal only within one test process.
 * @throws StackError if an option is invalid, or sets something that the simulation controls
 */
export function postgres(options: PostgresOptions = {}): ServerDescription {
  const { program, user, database, files, sql, startTime, settings } = parseOptions(
    'postgres',
    optionsSchema,
    options,
  )
  for (const key of Object.keys(settings)) {
    if (!/^[a-z_][a-z\d_.]*$/.test(key))
      refuse(`postgres: write the setting "${key}" in lower case, with "_"`)
    if (FIXED_SETTINGS.test(key)) refuse(`postgres: the simulation chooses ${key}: leave that setting out`)
  }
  const keepAlive = (part: string): number => {
    const value = settings[`tcp_keepalives_${part}`] ?? 0
    return typeof value === 'number' ? value : refuse(`postgres: tcp_keepalives_${part} must be a number`)
  }
  if ('tcp_user_timeout' in settings) refuse('postgres: tcp_user_timeout is not simulated: leave it out')
  if (startTime && stopsSyncing({ fsync: settings['fsync'] }))
    refuse('postgres: "startTime" delays the syncs of a start: leave out the setting fsync')
  checkLogging(settings)
  return {
    programs: program ? [program] : ['postgres', ...debianPrograms()],
    packages: 'the package postgresql, from Debian or conda-forge, or give its path in the option "program"',
    port: 5432,
    socket: '.s.PGSQL.5432',
    args({ data, socket }) {
      const fixed = {
        listen_addresses: '',
        port: 5432,
        unix_socket_directories: dirname(socket),
        dynamic_shared_memory_type: 'mmap',
      }
      const all = Object.entries({ ...DEFAULT_SETTINGS, ...settings, ...fixed })
      return ['-D', data, ...all.flatMap(pair => ['-c', pair.join('=')])]
    },
    ready: /database system is ready to accept connections/,
    url: host => `postgres://${user}@${host}:5432/${database}`,
    isDurable: !stopsSyncing(settings),
    stopsSyncing: STOPS_SYNCING,
    stopsSyncingIn: ({ data }) => stopsSyncingIn(data, settings),
    refusesRoot: true,
    overlaps: true,
    startMs: startTime,
    keepAlive: { idle: keepAlive('idle'), interval: keepAlive('interval'), count: keepAlive('count') },
    create: ({ data }) => [
      {
        program: 'initdb',
        args: ['-D', data, '-U', user, '--auth=trust', '--locale=C.UTF-8', '--wal-segsize=1', '--no-sync'],
      },
      // The statistics of initdb depend on its speed, and autovacuum would act on them.
      { program: '/bin/sh', args: ['-c', 'rm -f pg_stat/*'] },
    ],
    fill: workspace => loadCommands({ user, database, files, sql, checkText: warnOfTcpSettings }, workspace),
    checkInput: bytes =>
      warnOfTcpSettings(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')),
    stopSignal: 'SIGINT',
  }
}
