/** The commands that load the options `files` and `sql` into PostgreSQL, and advice for their usual errors. */
import { dirname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { LoadCommand, ServerPlace } from './description.ts'
import { readScript, readSqlFile, type SqlSource } from './sql-files.ts'

export interface PostgresData {
  readonly user: string
  readonly database: string
  readonly files: readonly string[]
  readonly sql: string | undefined
  /** Called with the SQL of each script. */
  readonly checkText: (text: string) => void
}

/** A notice is no progress, and the log must name a lock that is never released. */
const SESSION = { PGOPTIONS: '-c client_min_messages=warning -c log_lock_waits=on' }

/** It fails within a transaction, which psql would roll back at its end without a message. */
const NO_TRANSACTION = 'DISCARD ALL'

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /DISCARD ALL cannot run inside/,
    'The script ends within a transaction, so its changes would be lost. Add COMMIT.',
  ],
  [
    /role ".*" does not exist/,
    'Create the role in an earlier file, or name it in the option "user". Or write the dump as SQL with --no-owner --no-privileges.',
  ],
  [
    /role ".*" already exists/,
    'If that is the superuser, give the option "user" a name that the dump does not create.',
  ],
  [
    /invalid byte sequence for encoding "UTF8"/,
    `Save the file as UTF-8, or name its encoding in its first line, as in SET client_encoding = 'LATIN1';`,
  ],
  [
    /invalid (LC_\w+ )?locale name|database ".*" already exists/,
    'Make the dump without --create, and name its database in the option "database".',
  ],
  [
    /unrecognized configuration parameter|invalid command \\(un)?restrict|unsupported version/,
    'If a newer PostgreSQL made this dump, install that version, and give its path in the option "program".',
  ],
  [
    /could not open file .* for reading/,
    'The server has its own folder, and may run as another user. Use \\copy, which reads the file as the test does.',
  ],
  [
    /error: .*: No such file or directory/,
    'Paths of \\i and \\copy are relative to the option "directory", and those of \\ir to the including file.',
  ],
]

function loadCommand(name: string, source: SqlSource, path: string, connection: string[]): LoadCommand {
  const { kind, input, version } = source
  // Without -q, psql prints a line for each statement, which shows its progress.
  const psql = [
    '-X',
    '-v',
    'ON_ERROR_STOP=1',
    '-o',
    '/dev/null',
    '-f',
    input ? '-' : path,
    '-c',
    NO_TRANSACTION,
  ]
  const restore = ['--exit-on-error', ...(input ? [] : [path])]
  const named = (output: string): string => output.replaceAll('psql:<stdin>:', () => `psql:${name}:`)
  return {
    program: kind === 'script' ? 'psql' : 'pg_restore',
    args: [...connection, ...(kind === 'script' ? psql : restore)],
    env: SESSION,
    name,
    ...(input && { bytes: input }),
    sources: { version },
    explain: output =>
      [named(output), ADVICE.find(([error]) => error.test(output))?.[1] ?? []].flat().join('\n'),
    positionIn: output =>
      [...named(output).matchAll(/^psql:(.+?:\d+): |^Command was: (.*)/gm)].at(-1)?.slice(1).join(''),
  }
}

export function loadCommands(data: PostgresData, { socket, directory }: ServerPlace): LoadCommand[] {
  const { user, database, files, sql } = data
  const inline = (name: string, text: string): [string, SqlSource] => {
    const input = Buffer.from(text)
    return [name, { ...readScript(input, directory, directory), input }]
  }
  const paths = files.map(file => (file.startsWith('file:') ? fileURLToPath(file) : file))
  const sources = paths.map((file): [string, SqlSource] => [file, readSqlFile(file, directory)])
  if (sql !== undefined) sources.push(inline('sql', sql))
  for (const [, { text }] of sources) data.checkText(text)
  // The output of pg_dump --create makes the database itself, and must begin in another one.
  const creation = new RegExp(`^CREATE DATABASE ("?)${database}\\1[\\s;]`, 'im')
  const dump = sources.findIndex(([, { text }]) => creation.test(text) && /^\\c(onnect)? /m.test(text))
  if (database !== 'postgres' && dump < 0)
    sources.unshift(inline('the database', `CREATE DATABASE "${database}"`))
  return sources.map(([name, source], index) => {
    const connection = [
      '-h',
      dirname(socket),
      '-U',
      user,
      '-d',
      index <= Math.max(dump, 0) ? 'postgres' : database,
    ]
    return loadCommand(name, source, resolve(directory, name), connection)
  })
}
