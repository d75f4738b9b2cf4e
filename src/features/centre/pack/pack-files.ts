/** Collects the files of a package: only those that run, and their licences. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, posix, relative, sep } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { decodeText } from '../../../stack/base/text/decode.ts'
import { PACKAGE_FILES_MAX, UNPACKED_BYTES_MAX } from '../service/package/archive.ts'
import { npmFiles, type PackageManifest } from './npm-files.ts'

const RUNTIME_FILES = /(?<!\.d|\.test)\.(?:[cm]?[jt]s|json)$|^(?:licen[sc]e|copying|notice)\b/i
const EXCLUDED_FILES = /^\.|^(?:node_modules|package-lock\.json)$/
const NATIVE_ADDON = /\.node$/

/** @throws StackError `ERR_BAD_CONFIG` */
export function readManifest(folder: string): PackageManifest {
  const path = join(folder, 'package.json')
  try {
    return { ...JSON.parse(decodeText(readFileSync(path), 'package.json')) }
  } catch (cause) {
    throw new StackError('ERR_BAD_CONFIG', `cannot read ${path}: ${(cause as Error).message}`, {
      hint: 'name a folder with a package.json, or the file of a service or module',
    })
  }
}

function installedFolder(name: string, from: string): string | null {
  // The slash keeps a name such as "buffer" from being taken for Node's own module.
  const paths = createRequire(join(from, 'index.js')).resolve.paths(`${name}/`) ?? []
  const folder = paths.map(path => join(path, name)).find(one => existsSync(join(one, 'package.json')))
  return folder === undefined ? null : realpathSync(folder)
}

/** The files that npm packs of a folder with sources. */
function publishedFiles(folder: string): Promise<Set<string>> {
  const hasWorkspaces = (one: string) =>
    existsSync(join(one, 'package.json')) && 'workspaces' in readManifest(one)
  let root = dirname(folder)
  while (root !== dirname(root) && !hasWorkspaces(root)) root = dirname(root)
  return npmFiles(folder, readManifest(folder), hasWorkspaces(root) ? root : folder)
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

  /** Adds a service or module with its dependencies. @param entry - its file, which needs no listing */
  async addProject(folder: string, entry: string): Promise<void> {
    const published = await publishedFiles(folder)
    const hasList = 'files' in readManifest(folder)
    this.addFolder(
      folder,
      '',
      path => path === entry || (published.has(path) && (hasList || !/^tests?\//.test(path))),
    )
    await this.addDependencies(folder)
  }

  /** Adds a built Putnext. */
  async addPutnext(folder: string): Promise<void> {
    this.addFolder(join(folder, 'dist'), 'dist', () => true)
    this.addFolder(join(folder, 'prebuilds'), 'prebuilds', () => true, NATIVE_ADDON)
    for (const path of ['LICENSE', 'build/putnext.node'])
      if (existsSync(join(folder, path))) this.add(path, readFileSync(join(folder, path)))
    await this.addDependencies(folder)
  }

  /**
   * Adds files with the installed packages that they import.
   * @param paths - all files that the first one loads, without symbolic links
   * @returns the path of the first one in the package
   */
  async addImported(paths: readonly string[]): Promise<string> {
    const packageOf = (path: string) => /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(path) ?? []
    const own = paths.filter(
      path => packageOf(path)[0] === packageOf(paths[0]!)[0] || packageOf(path).length === 0,
    )
    let root = dirname(paths[0]!)
    while (own.some(path => relative(root, path).startsWith('../'))) root = dirname(root)
    for (const path of own) this.add(relative(root, path), readFileSync(path))
    const names = paths.filter(path => !own.includes(path)).map(path => packageOf(path)[1]!)
    await this.addDependencies(dirname(paths[0]!), {
      optionalDependencies: Object.fromEntries(names.map(name => [name, ''])),
    })
    return relative(root, paths[0]!)
  }

  /** @param to - the folder's path in the package. Symbolic links to folders are not followed. */
  private addFolder(
    folder: string,
    to: string,
    isWanted: (path: string) => boolean,
    kinds = RUNTIME_FILES,
  ): void {
    for (const entry of existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []) {
      const [from, path] = [join(folder, entry.name), posix.join(to, entry.name)]
      if (EXCLUDED_FILES.test(entry.name)) continue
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
  private async addDependencies(root: string, manifest = readManifest(root)): Promise<void> {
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
        const location = posix.join(visible === undefined ? '.' : path, 'node_modules', name)
        this.placed.set(location, found)
        // A linked dependency is a folder with sources: npm has not yet left anything out.
        const published = found.split(sep).includes('node_modules') ? null : await publishedFiles(found)
        this.addFolder(found, location, file => published?.has(posix.relative(location, file)) ?? true)
        waiting.push({ folder: found, path: location, manifest: readManifest(found) })
      }
    }
  }

  private visibleFrom(path: string, name: string): string | undefined {
    const found = this.placed.get(posix.join(path, 'node_modules', name))
    return found ?? (path === '.' ? undefined : this.visibleFrom(posix.dirname(path), name))
  }
}
