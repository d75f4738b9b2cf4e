/** PostgreSQL as a host. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import * as v from 'valibot'
import { checked, durationSchema, refuse } from '../options.ts'
import { type ServerCommand, type ServerDescription, type ServerPlace, START_MS_MAX } from './description.ts'

const DEBIAN = '/usr/lib/postgresql'
const name = v.pipe(v.string(), v.regex(/^[\w-]{1,63}$/, 'must consist of letters, digits, "_" and "-"'))

const optionsSchema = v.strictObject({
  program: v.optional(v.string()),
  user: v.optional(name, 'postgres'),
  database: v.optional(name, 'postgres'),
  files: v.optional(v.array(v.string()), []),
  sql: v.optional(v.string()),
  startTime: v.optional(
    v.pipe(durationSchema, v.minValue(0), v.maxValue(START_MS_MAX, 'must be at most 4min')),
  ),
  settings: v.optional(v.record(v.string(), v.union([v.string(), v.number(), v.boolean()])), {}),
})

export type PostgresOptions = v.InferInput<typeof optionsSchema>

/** Settings that spare the simulation work which no client sees. */
const USUAL_SETTINGS = {
  autovacuum: 'off',
  bgwriter_delay: '10s',
  max_logical_replication_workers: 0,
}

/** Settings that would let the server leave its folder, or leave memory behind. */
const FIXED_SETTINGS =
  /^(listen_addresses|port|unix_socket_.*|data_directory|config_file|external_pid_file|.*shared_memory_type)$/

function debianPrograms(): string[] {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN) : []
  return versions.sort((a, b) => Number(b) - Number(a)).map(version => `${DEBIAN}/${version}/bin/postgres`)
}

/**
 * Describes a real PostgreSQL server that a simulation can run as one of its hosts. PostgreSQL must be installed.
 * @throws StackError if an option is invalid, or sets something that the simulation controls
 */
export function postgres(options: PostgresOptions = {}): ServerDescription {
  const { program, user, database, files, sql, startTime, settings } = checked(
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
  if (startTime && /^(of|f|n|0)/i.test(String(settings['fsync'])))
    refuse('postgres: "startTime" delays the syncs of a start: leave out the setting fsync')
  const psql = ({ socket }: ServerPlace, into: string, input: string): ServerCommand => ({
    program: 'psql',
    args: ['-Xq', '-v', 'ON_ERROR_STOP=1', '-o', '/dev/null', '-h', dirname(socket), '-U', user, '-d', into],
    input,
  })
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
      const all = Object.entries({ ...USUAL_SETTINGS, ...settings, ...fixed })
      return ['-D', data, ...all.flatMap(pair => ['-c', pair.join('=')])]
    },
    ready: /database system is ready to accept connections/,
    url: host => `postgres://${user}@${host}:5432/${database}`,
    refusesRoot: true,
    overlaps: true,
    startMs: startTime,
    keepAlive: { idle: keepAlive('idle'), interval: keepAlive('interval'), count: keepAlive('count') },
    create: ({ data }) => [
      {
        program: 'initdb',
        args: ['-D', data, '-U', user, '--auth=trust', '--locale=C.UTF-8', '--wal-segsize=1', '--no-sync'],
      },
    ],
    fill(place) {
      const texts = [
        ...files.map(file => readFileSync(resolve(place.directory, file), 'utf8')),
        sql ?? [],
      ].flat()
      const creation =
        database === 'postgres' ? [] : [psql(place, 'postgres', `create database "${database}"`)]
      return [...creation, ...texts.map(text => psql(place, database, text))]
    },
    stopSignal: 'SIGINT',
  }
}
