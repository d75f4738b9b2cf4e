/** Finds the settings in PostgreSQL's data that let it acknowledge a commit before it is safe. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const SYNC_SETTINGS = ['fsync', 'synchronous_commit', 'full_page_writes']
const OFF = /^(of|f|n|0)/i
const LINE = /^[ \t]*(\w+)[ \t]*=?[ \t]*'?(\w+)/gm
/** A setting of a database or role, as its catalog stores it. The other two settings cannot be set there. */
const OFF_IN_CATALOG = /synchronous_commit=(of|f|n|0)/i

type Settings = Readonly<Record<string, unknown>>

export const stopsSyncing = (settings: Settings): boolean =>
  SYNC_SETTINGS.some(name => OFF.test(`${settings[name] ?? 'on'}`))

const readIfExists = (path: string): string => (existsSync(path) ? readFileSync(path, 'latin1') : '')

/** @param settings - those of the command line, which override the files, but not a database or role */
export function stopsSyncingIn(data: string, settings: Settings): boolean {
  const lines = ['postgresql.conf', 'postgresql.auto.conf'].flatMap(name => [
    ...readIfExists(join(data, name)).matchAll(LINE),
  ])
  const saved = Object.fromEntries(lines.map(([, name, value]) => [name!.toLowerCase(), value]))
  if (stopsSyncing({ ...saved, ...settings })) return true
  const catalogs = join(data, 'global')
  return (
    existsSync(catalogs) &&
    readdirSync(catalogs).some(name => OFF_IN_CATALOG.test(readIfExists(join(catalogs, name))))
  )
}
