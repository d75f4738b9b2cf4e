/**
 * SQLite reads the real clock and real random numbers in C. Functions of the same names take the place of its own: they
 * put the incarnation's time in for "now", and let a second connection compute the result.
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { closeWithHost, noteUnsyncedCommits } from '../disk/databases.ts'
import { currentIncarnation, outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import type { Patches, Untyped } from '../patches.ts'
import { spareBytes } from './random.ts'
import { warn } from './warnings.ts'

/** Index of the time value among each function's arguments. */
const TIME_ARGUMENT_INDEX = { date: 0, time: 0, datetime: 0, julianday: 0, unixepoch: 0, strftime: 1 }
const KEYWORDS = { current_date: 'date', current_time: 'time', current_timestamp: 'datetime' }
const NOW = /^(?:now|(subsec(?:ond)?))$/i
const CALL_FOR_NOW =
  /\b(?:(?:date|time|datetime|julianday|unixepoch)\s*\(\s*(?:\)|'now')|(?:strftime|timediff)\s*\((?:[^()]*,)?\s*'now')/i
/** Beginnings of the expressions in which SQLite forbids "now": constraints, generated columns and indexes. */
const PURE_EXPRESSION =
  /\bcheck\s*\(|\bas\s*\((?!\s*(?:select|with|values)\b)|\bindex\b[^;(]*\bon\b[^;(]*\(/gi
/** Also matches strings and comments, so that their text is skipped. */
const TRUSTED_SCHEMA_OFF =
  /'[^']*'|"[^"]*"|--.*|\/\*[\s\S]*?\*\/|(\bpragma\s+trusted_schema\s*[=(]\s*)(['"]?)(?:off|no|false|0)\2/gi

const SCHEMA = 'select name, sql from sqlite_schema where sql is not null'
/** Also matches strings, and the names of tables with their columns, so that those are skipped. */
const CALL = /'[^']*'|\b(?:table|view|exists|references|into|on)\s+"?\w+|(\w+)"?\s*\(/gi

/** Undefined under `--no-experimental-sqlite`. */
const sqlite = process.getBuiltinModule('node:sqlite')
let plainDatabase: DatabaseSync | undefined
const statements = new Map<string, StatementSync>()
const adapted = new WeakSet<DatabaseSync>()
/** For each connection, whether the program has turned `trusted_schema` off, and the functions that it has added. */
const schemaTrust = new WeakMap<DatabaseSync, { isOff: boolean; readonly functions: Set<string> }>()
const schemaTrustOf = (database: DatabaseSync) =>
  schemaTrust.getOrInsertComputed(database, () => ({ isOff: false, functions: new Set() }))

function preparePlain(sql: string): StatementSync {
  plainDatabase ??= outsideIncarnations(() => new sqlite.DatabaseSync(':memory:', { readBigInts: true }))
  return outsideIncarnations(() => plainDatabase!.prepare(sql))
}

/** Calls SQLite's own function. */
function compute(name: string, args: Untyped[]): Untyped {
  const sql = `select ${name}(${args.map(() => '?')}) as value`
  return statements.getOrInsertComputed(sql, preparePlain).get(...args)!['value']
}

const nowFor = (value: unknown): unknown =>
  typeof value === 'string' && NOW.test(value) && currentIncarnation() ? new Date().toISOString() : value

function computeTime(name: string, at: number, args: Untyped[]): Untyped {
  if (args.length < at) return compute(name, args)
  const [time = 'now', ...modifiers] = args.slice(at)
  if (typeof time === 'string' && NOW.exec(time)?.[1]) modifiers.push('subsec')
  return compute(name, [...args.slice(0, at), nowFor(time), ...modifiers])
}

function randomBlob(size: unknown): Uint8Array {
  const incarnation = currentIncarnation()
  const real = compute('randomblob', [size])
  return incarnation ? spareBytes(incarnation, real.length) : real
}

function adapt(database: DatabaseSync): void {
  adapted.add(database)
  const pure = { deterministic: true, useBigIntArguments: true }
  for (const [name, at] of Object.entries(TIME_ARGUMENT_INDEX))
    database.function(name, { ...pure, varargs: true }, (...args) => computeTime(name, at, args))
  for (const [keyword, name] of Object.entries(KEYWORDS))
    database.function(keyword, {}, () => computeTime(name, 0, []))
  database.function('timediff', pure, (a, b) => compute('timediff', [nowFor(a), nowFor(b)]))
  database.function('randomblob', { useBigIntArguments: true }, randomBlob)
  database.function('random', {}, () => Buffer.from(randomBlob(8)).readBigInt64LE())
}

/** Returns the text up to the parenthesis that closes the one before it. */
function upToClosingParen(text: string): string {
  let depth = 1
  for (const { 0: token, index } of text.matchAll(/'[^']*'|[()]/g)) {
    if (token === '(') depth++
    if (token === ')' && --depth === 0) return text.slice(0, index)
  }
  return text
}

/** Covers the two ways in which SQLite treats added functions otherwise than its own. @returns the text to run */
function checkedSql(incarnation: ProgramIncarnation, database: DatabaseSync, sql: string): string {
  for (const { 0: start, index } of /\b(?:create|alter)\b/i.test(sql) ? sql.matchAll(PURE_EXPRESSION) : [])
    if (CALL_FOR_NOW.test(upToClosingParen(sql.slice(index + start.length))))
      incarnation.fail(
        new Error(
          "SQLite refuses the rows of a table with 'now' in a CHECK, an index or a generated column. Pass the time as a value",
        ),
      )
  return sql.replace(TRUSTED_SCHEMA_OFF, (text, start) => {
    if (start === undefined) return text
    warn(incarnation, "SQLite's trusted_schema", 'It stays on, since the simulated clock needs it.')
    schemaTrustOf(database).isOff = true
    return `${start}on`
  })
}

/** Fails the test if the schema has a call that SQLite refuses without `trusted_schema`. */
function checkTrust(incarnation: ProgramIncarnation, database: DatabaseSync): void {
  const { isOff, functions } = schemaTrustOf(database)
  if (!isOff || !database.isOpen) return
  let rows: Untyped[] = []
  try {
    rows = outsideIncarnations(() => database.prepare(SCHEMA).all())
  } catch {
    // Another connection holds the lock, so the program's statement fails too.
  }
  for (const row of rows) {
    const [owner, sql] = Object.values(row) as [string, string]
    const call = [...sql.matchAll(CALL)]
      .map(([, name = '']) => name.toLowerCase())
      .find(name => functions.has(name))
    if (call === undefined) continue
    const problem = `with trusted_schema off, SQLite refuses the function ${call}() in ${owner}`
    return incarnation.fail(new Error(`${problem}. Call it from the statement, or leave trusted_schema on`))
  }
}

export function patchSqlite(patches: Patches): void {
  if (sqlite === undefined) return
  const { prototype } = sqlite.DatabaseSync
  // The program's own functions must come after ours, to replace them.
  for (const name of ['exec', 'prepare', 'createTagStore', 'function', 'aggregate'])
    patches.swap(prototype, name, function (incarnation, args, original) {
      // Node does not update the named imports of this module, so a test file may have the real constructor.
      closeWithHost(incarnation, this)
      if (!adapted.has(this) && this.isOpen) outsideIncarnations(() => adapt(this))
      if (typeof args[0] === 'string') args[0] = checkedSql(incarnation, this, args[0])
      if (name === 'function' || name === 'aggregate')
        schemaTrustOf(this).functions.add(`${args[0]}`.toLowerCase())
      const result = original.apply(this, args)
      checkTrust(incarnation, this)
      return result
    })
  patches.swap(prototype, 'open', function (_, args, original) {
    original.apply(this, args)
    adapted.delete(this)
    schemaTrust.delete(this)
  })
  for (const name of ['close', Symbol.dispose])
    patches.swap(prototype, name, function (incarnation, args, original) {
      noteUnsyncedCommits(incarnation, this, 'close')
      return original.apply(this, args)
    })
  patches.swapClass([sqlite], ['DatabaseSync', 'Database'], (incarnation, args, construct) => {
    const database = construct(args)
    closeWithHost(incarnation, database)
    return database
  })
}
