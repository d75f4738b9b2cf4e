/** Keeps ssh working in a user namespace: that of a guest, or of a lab. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { userInfo } from 'node:os'
import { dirname, resolve } from 'node:path'

const SSH_CONFIGS = ['/etc/ssh/ssh_config', '/usr/etc/ssh/ssh_config', '/usr/local/etc/ssh_config']
const SSH_FILES_MAX = 256
const SSH_FILE_BYTES_MAX = 2 ** 20
const WRITABLE_BY_OTHERS = 0o022

function tryOrUndefined<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

/**
 * The paths that an absolute pattern of glob(7) can mean. `fs.globSync` expands braces, does not match a
 * linked folder with `*`, and would add 8 ms to each start of a guest or lab.
 */
function expand(pattern: string, base = ''): string[] {
  const [, plain, part, rest = ''] = /^([^*?[]*\/)([^/]*[*?[][^/]*)(.*)/.exec(pattern) ?? []
  if (part === undefined) return [base + pattern]
  const folder = base + plain
  const names = existsSync(folder) ? (tryOrUndefined(() => readdirSync(folder)) ?? []) : []
  if (names.length === 0) return []
  const source = part
    .replace(/[.+^$(){}|\\]/g, '\\$&')
    .replace(/\[!|[*?]/g, sign => (sign === '*' ? '.*' : sign === '?' ? '.' : '[^'))
  const wanted = tryOrUndefined(() => new RegExp(`^${source}$`))
  return names.flatMap(name => (wanted?.test(name) ? expand(rest, folder + name) : []))
}

/** The patterns of a file's `Include` lines. A token such as `%h` can be anything. @see ssh_config(5) */
function parseIncludes(text: string, home: string): string[] {
  return [...text.matchAll(/^[ \t]*include[ \t=]+(.*)/gim)]
    .flatMap(([, words]) => words!.replace(/\s#.*/, '').match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [])
    .map(word =>
      word
        .replace(/["']/g, '')
        .replace(/^~(?=\/)|%d/g, () => home)
        .replace(/\$\{(\w+)\}/g, (_, name: string) => process.env[name] ?? '')
        .replace(/%\w/g, '*'),
    )
}

/**
 * ssh accepts only settings that belong to root or the user, and an ordinary user's namespace cannot show that
 * a file is root's. So the user gets copies of those that ssh would accept on the host. A key is never copied.
 * @returns the texts by their paths
 */
export function sshSettings(): Record<string, string> {
  const copies: Record<string, string> = {}
  if (process.geteuid!() === 0) return copies
  const seen = new Set<string>()
  const home = tryOrUndefined(() => userInfo().homedir) ?? '/nonexistent'
  const visit = (path: string, base: string): void => {
    if (!existsSync(path)) return
    const file = statSync(path)
    if (!file.isFile() || file.size > SSH_FILE_BYTES_MAX || seen.size >= SSH_FILES_MAX) return
    const real = realpathSync.native(path)
    if (seen.has(real)) return
    seen.add(real)
    const text = readFileSync(real, 'utf8')
    const isAccepted =
      file.uid === 0 && (file.mode & WRITABLE_BY_OTHERS) === 0 && !/\0|PRIVATE KEY-/.test(text)
    // ssh does not check the owner of the system's main file.
    if (isAccepted && !SSH_CONFIGS.includes(path)) copies[real] = text
    for (const pattern of parseIncludes(text, home))
      for (const included of expand(resolve(base, pattern))) tryOrUndefined(() => visit(included, base))
  }
  for (const path of [...SSH_CONFIGS, `${home}/.ssh/config`]) tryOrUndefined(() => visit(path, dirname(path)))
  return copies
}
