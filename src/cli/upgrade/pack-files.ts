/** Collects the files of a package: only those that run, and their licences. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, posix, relative } from 'node:path'
import { StackError } from '../../base/errors.ts'
import { PACKAGE_FILES_MAX, UNPACKED_BYTES_MAX } from '../../service/centre/package/archive.ts'

export type PackageManifest = Record<string, unknown>

const RUNS = /(?<!\.d|\.test)\.(?:[cm]?[jt]s|json)$|^(?:licen[sc]e|copying|notice)\b/i
const NEVER = /^\.|^(?:node_modules|package-lock\.json)$/
const SHIM = /\.node$/

/** @throws StackError `ERR_BAD_CONFIG` */
export function readManifest(folder: string): PackageManifest {
  const path = join(folder, 'package.json')
  try {
    return { ...JSON.parse(new TextDecoder().decode(readFileSync(path))) }
  } catch (cause) {
    throw new StackError('ERR_BAD_CONFIG', `cannot read ${path}: ${(cause as Error).message}`, {
      hint: 'name a folder with a package.json, or the file of a service or module',
    })
  }
}

function installedFolder(name: string, from: string): string | null {
  // The slash keeps a name such as "buffer" from being taken for Node's own module.
  const places = createRequire(join(from, 'index.js')).resolve.paths(`${name}/`) ?? []
  const folder = places.map(place => join(place, name)).find(one => existsSync(join(one, 'package.json')))
  return folder === undefined ? null : realpathSync(folder)
}

/** Tests a path against the list `files` of a package.json. The last matching pattern decides. */
function isListed(patterns: readonly string[], path: string): boolean {
  const matches = (pattern: string): boolean => {
    const source = posix
      .normalize(pattern.replace(/^!?\/?/, ''))
      .replace(/\/$/, '')
      .replace(/\*\*\/?|\*|[^\w/]/g, part =>
        part === '*' ? '[^/]*' : part.startsWith('**') ? '.*' : `\\${part}`,
      )
    return new RegExp(`^${source}(?:/|$)`).test(path)
  }
  return patterns.findLast(matches)?.startsWith('!') === false
}

export class PackedFiles {
  /** Contents by path in the package. */
  readonly files = new Map<string, Uint8Array>()
  /** Folders of the dependencies on this machine, by their paths in the package. */
  private readonly placed = new Map<string, string>()
  private bytes = 0

  /** @throws StackError `ERR_MSG_TOO_LONG` */
  add(path: string, content: Uint8Array | string): void {
    this.bytes += content.length
    if (this.files.size >= PACKAGE_FILES_MAX || this.bytes > UNPACKED_BYTES_MAX)
      throw new StackError(
        'ERR_MSG_TOO_LONG',
        `a package has at most 256 MiB in ${PACKAGE_FILES_MAX} files`,
        {
          hint: 'list those that run under "files" in its package.json',
        },
      )
    this.files.set(path, Buffer.from(content))
  }

  /** Adds a service or module with its dependencies. @param entry - its file, which npm includes without a listing too */
  addProject(folder: string, entry: string): void {
    const { files } = readManifest(folder)
    const listed = Array.isArray(files) ? [...files.map(String), 'LICEN*', entry] : null
    this.addFolder(folder, '', path => (listed === null ? !/^tests?\//.test(path) : isListed(listed, path)))
    this.addDependencies(folder)
  }

  /** Adds a built Putnext. */
  addPutnext(folder: string): void {
    this.addFolder(join(folder, 'dist'), 'dist', () => true)
    this.addFolder(join(folder, 'prebuilds'), 'prebuilds', () => true, SHIM)
    for (const path of ['LICENSE', 'build/putnext.node'])
      if (existsSync(join(folder, path))) this.add(path, readFileSync(join(folder, path)))
    this.addDependencies(folder)
  }

  /**
   * Adds files with the installed packages that they import.
   * @param paths - all files that the first one loads, without symbolic links
   * @returns the path of the first one in the package
   */
  addImported(paths: readonly string[]): string {
    const packageOf = (path: string) => /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(path) ?? []
    const own = paths.filter(
      path => packageOf(path)[0] === packageOf(paths[0]!)[0] || packageOf(path).length === 0,
    )
    let root = dirname(paths[0]!)
    while (own.some(path => relative(root, path).startsWith('../'))) root = dirname(root)
    for (const path of own) this.add(relative(root, path), readFileSync(path))
    const names = paths.filter(path => !own.includes(path)).map(path => packageOf(path)[1]!)
    this.addDependencies(dirname(paths[0]!), {
      optionalDependencies: Object.fromEntries(names.map(name => [name, ''])),
    })
    return relative(root, paths[0]!)
  }

  /** @param to - the folder's path in the package. Symbolic links to folders are not followed. */
  private addFolder(folder: string, to: string, isWanted: (path: string) => boolean, kinds = RUNS): void {
    for (const entry of existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []) {
      const [from, path] = [join(folder, entry.name), posix.join(to, entry.name)]
      if (NEVER.test(entry.name)) continue
      if (entry.isDirectory()) this.addFolder(from, path, isWanted, kinds)
      else if (
        kinds.test(entry.name) &&
        isWanted(path) &&
        statSync(from, { throwIfNoEntry: false })?.isFile()
      )
        this.add(path, readFileSync(from))
    }
  }

  /** Places each dependency at the top, as npm does, or below its user if another version has that place. */
  private addDependencies(root: string, manifest = readManifest(root)): void {
    const waiting = [{ folder: realpathSync(root), path: '.', manifest }]
    for (const { folder, path, manifest } of waiting) {
      const namesIn = (key: string): string[] => Object.keys(manifest[key] ?? {})
      const optional = namesIn('optionalDependencies')
      const peers = namesIn('peerDependencies').filter(
        name => !namesIn('peerDependenciesMeta').includes(name),
      )
      for (const name of new Set([...namesIn('dependencies'), ...peers, ...optional])) {
        // The node provides Putnext.
        if (name === 'putnext') continue
        const found = installedFolder(name, folder)
        if (found === null && !optional.includes(name))
          throw new StackError(
            'ERR_NOT_FOUND',
            `${folder} needs the package ${name}, which is not installed`,
            {
              hint: 'run "npm install" first',
            },
          )
        const visible = this.visibleFrom(path, name)
        if (found === null || visible === found) continue
        const place = posix.join(visible === undefined ? '.' : path, 'node_modules', name)
        this.placed.set(place, found)
        this.addFolder(found, place, () => true)
        waiting.push({ folder: found, path: place, manifest: readManifest(found) })
      }
    }
  }

  private visibleFrom(path: string, name: string): string | undefined {
    const found = this.placed.get(posix.join(path, 'node_modules', name))
    return found ?? (path === '.' ? undefined : this.visibleFrom(posix.dirname(path), name))
  }
}
