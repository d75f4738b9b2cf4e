/**
 * Asks the user's npm which files of a folder it would pack. This calls npm's own `npm-packlist`, because
 * `npm pack --ignore-scripts` runs the script `prepare` before npm 11, and refuses a package.json without a version.
 */
import { existsSync, realpathSync } from 'node:fs'
import { createRequire } from 'node:module'
import { delimiter, dirname, isAbsolute, join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'

export type PackageManifest = Record<string, unknown>

type Packlist = (tree: object, options: object) => Promise<string[]>

function loadPacklist(): Packlist {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), dirname(process.execPath)]
  // Outside Windows, the program is a link into npm's folder.
  const paths = folders.flatMap(one => [join(one, 'node_modules/npm/package.json'), join(one, 'npm')])
  for (const path of paths.filter(one => isAbsolute(one) && existsSync(one)))
    try {
      return createRequire(realpathSync(path))('npm-packlist')
    } catch {
      // A version manager's wrapper. The real npm lies beside Node.
    }
  throw new StackError('ERR_NOT_FOUND', 'npm decides which files a folder packs, and it is not installed', {
    hint: 'install npm, or pack a single file with its imports',
  })
}

/** @param root - a folder with workspaces above it, whose ignore files apply too @throws StackError */
export async function npmFiles(path: string, manifest: PackageManifest, root = path): Promise<Set<string>> {
  const { files = [], bin } = manifest
  if (!Array.isArray(files) || files.some(pattern => typeof pattern !== 'string'))
    throw new StackError('ERR_BAD_CONFIG', `"files" in ${path}/package.json must be a list of patterns`)
  const fields = { ...manifest, bin: typeof bin === 'string' ? { bin } : bin, bundleDependencies: [] }
  const options = root === path ? { path } : { path, prefix: root, workspaces: [path] }
  return new Set(await loadPacklist()({ path, package: fields, isProjectRoot: true }, options))
}
