/** `putnext module new`: creates a working protocol module with a test and a lab. */
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, relative, resolve } from 'node:path'
import { findsPutnext } from '../../../node/modules/own-package.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { writeError } from '../../../stack/host/file/write-file.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import type { CommandRun } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { packageVersion } from '../program.ts'
import { isBuiltInName } from './built-in-names.ts'
import { kindTemplate } from './kind-template.ts'
import { isFromLabTemplate, labReadme, labTemplate, labTip } from './lab-template.ts'
import { moduleTemplate } from './module-template.ts'

/** Valid module names, as the module registry requires. */
const NAME = /^[a-z][a-z0-9-]{0,31}$/

export const moduleNew: CommandRun = async ({ host, args, out }) => {
  const name = args.required('NAME')
  if (!NAME.test(name) || name.endsWith('-'))
    throw new UsageError(
      `"${name}" is not a module name`,
      '1 to 32 lower-case letters, digits and dashes, a letter first',
    )
  const directory = resolve(args.optional('DIR') ?? name)
  const kind = args.string('kind') ?? 'plain'
  const language = args.string('language') ?? (args.string('kind') === undefined ? 'js' : 'ts')
  const usesVitest = kind !== 'plain' || language === 'ts'
  const plain = moduleTemplate(name, packageVersion(), findsPutnext(directory) ? null : PACKAGE_ROOT)
  const code = usesVitest
    ? kindTemplate(name, kind, language === 'ts', JSON.parse(plain['package.json']!))
    : plain
  const file = Object.keys(code)[0]!
  const lab = labTemplate(name, kind, file)
  // A folder may have a lab of its own, which does not keep a module from being added.
  const taken = Object.keys(lab).filter(
    one => existsSync(join(directory, one)) && !(args.flag('force') && isUnedited(directory, one)),
  )
  const hasLab = 'lab.yaml' in lab && taken.length === 0
  const files = hasLab ? { ...code, 'README.md': withLab(code['README.md']!, kind, file), ...lab } : code
  const there = Object.keys(files).filter(file => existsSync(join(directory, file)))
  if (there.length > 0 && !args.flag('force'))
    throw new StackError('ERR_ALREADY', `${directory} has ${there.join(', ')} already`, {
      hint: 'choose another DIR, or --force to overwrite',
    })
  write(directory, files)
  const linked = makeResolvable(directory)
  const displayPath = relative(process.cwd(), directory) || '.'
  out.report({ name, directory, files: Object.keys(files), linked }, () =>
    Object.keys(files)
      .map(file => join(displayPath, file))
      .join('\n'),
  )
  const features = await host.features()
  if (isBuiltInName(features, name, kind))
    out.warn(`"${name}" is built in, so a node refuses yours: run "module new" again with another name`)
  const enter = displayPath === '.' ? '' : `cd ${displayPath}; `
  const test = usesVitest ? 'npm install; npm test' : 'node --test'
  if (taken.length > 0) {
    const forceNote = args.flag('force') ? '; --force keeps a lab that you wrote or edited' : ''
    out.note(`no lab was written, because ${displayPath} has ${taken.join(' and ')} already${forceNote}`)
  }
  if (hasLab) {
    out.note(`next: putnext view ${join(displayPath, 'lab.yaml')}`)
    out.note(`then: in ${join(displayPath, file)}, ${labTip(kind)}`)
  }
  out.note(`${hasLab ? 'test' : 'next'}: ${enter}${test}; putnext module check ${file}`)
}

function isUnedited(directory: string, labFile: string): boolean {
  try {
    return isFromLabTemplate(labFile, readFileSync(join(directory, labFile), 'utf8'))
  } catch {
    // A file that cannot be read may be the user's.
    return false
  }
}

/** Inserts the lab's section after a README's title and first paragraph. */
function withLab(readme: string, kind: string, file: string): string {
  const [title, first, ...rest] = readme.split('\n\n')
  return [title, first, labReadme(kind, file).trimEnd(), '## Test it and use it', ...rest].join('\n\n')
}

function write(directory: string, files: Readonly<Record<string, string>>): void {
  try {
    mkdirSync(directory, { recursive: true })
    for (const [file, text] of Object.entries(files)) writeFileSync(join(directory, file), text)
  } catch (error) {
    throw writeError(directory, error)
  }
}

/**
 * Makes `import 'putnext/streams'` work in the directory, by linking to this package if none is installed there.
 * @returns whether a link was made
 */
function makeResolvable(directory: string): boolean {
  try {
    createRequire(join(directory, 'index.js')).resolve('putnext/package.json')
    return false
  } catch {
    mkdirSync(join(directory, 'node_modules'), { recursive: true })
    symlinkSync(PACKAGE_ROOT, join(directory, 'node_modules', 'putnext'), 'dir')
    return true
  }
}
