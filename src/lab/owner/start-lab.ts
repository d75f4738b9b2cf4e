/** Starts a lab for a program, such as a test. */

import { randomBytes } from 'node:crypto'
import { dirname, parse, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { NO_FILE } from '../../node/config/yaml-reader.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { type LabSource, parseLab } from '../file/lab-file.ts'
import { checkHolder, findAccess } from '../netns/privileges.ts'
import { requireRedirects } from '../netns/redirects.ts'
import { notUp } from '../netns/running-lab.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { refuseIgnored } from '../topology/ignored.ts'
import type { LabMode } from '../topology/mode.ts'
import { isName, type LabFileInput } from '../topology/schema.ts'
import { OwnerClient } from './client.ts'
import type { NamesOfKeys } from './node-names.ts'
import { type LabLibrary, StartedLab } from './started-lab.ts'

/** The options of {@link startLab}. Most override a setting of the lab's file, as the flags of `lab up` do. */
export interface StartLabOptions {
  /** Overrides the file's mode. */
  readonly mode?: LabMode | undefined
  /**
   * The lab's name in commands. By default each lab gets a new one, such as `web-3fa9c1`. A service's
   * `directory` outlives the lab, with the data in a folder such as `n1.web-3fa9c1`.
   */
  readonly name?: string | undefined
  /** Overrides the file's seed. */
  readonly seed?: number | undefined
  /** Values for the file's `variables`, in place of their defaults. */
  readonly variables?: Readonly<Record<string, string>> | undefined
  /** Number that is added to each port of the host under `ports`. Labs that run at once need different ports. */
  readonly portOffset?: number | undefined
  /** Base of the relative paths in the lab. Default: the file's folder, or the working directory for an object. */
  readonly directory?: string | URL | undefined
  /** Aborts the start, which then leaves nothing and rejects with the signal's reason. It has no effect afterwards. */
  readonly signal?: AbortSignal | undefined
  /** Closes the lab when it aborts, or aborts the start. Give a test's own signal, so that a timeout ends its lab. */
  readonly until?: AbortSignal | undefined
}

const OPTIONS: readonly string[] = [
  'mode',
  'name',
  'seed',
  'variables',
  'portOffset',
  'directory',
  'signal',
  'until',
] satisfies (keyof StartLabOptions)[]

/** Starts a lab in a process that holds it. `src/entry/lab.ts` documents it. */
export async function startLab<Keys extends string = string>(
  library: LabLibrary,
  file: string | URL | (LabFileInput & { nodes: { [Key in Keys]?: LabFileInput['nodes'][string] } }),
  options: StartLabOptions = {},
): Promise<StartedLab<NamesOfKeys<Keys>>> {
  const { features } = library
  checkOptions(options)
  const { mode, seed, variables, portOffset, until } = options
  const signal = AbortSignal.any([options.signal, until].filter(one => one !== undefined))
  const isFile = typeof file === 'string' || file instanceof URL
  const source = isFile ? sourceOfFile(pathOf(file)) : sourceOfObject(file)
  const warnings: string[] = []
  const topology = parseLab(features, source.name, source.text, {
    name: options.name ?? randomName(isFile ? parse(source.name).name : file.name),
    directory: pathOf(options.directory ?? (isFile ? dirname(source.name) : '.')),
    variables,
    portOffset,
    warn: text => warnings.push(text),
    ...(mode !== undefined && { mode }),
    ...(seed !== undefined && { seed }),
  })
  refuseIgnored(topology, false)
  const owner = await OwnerClient.start(
    features,
    { source, topology, isTemporary: options.name === undefined },
    signal,
  )
  owner.warnings.unshift(...warnings)
  for (const text of owner.warnings) process.emitWarning(text, 'PutnextWarning')
  // The start may adapt the lab to this machine, which may lack IPv6.
  return new StartedLab(library, owner.directory.readTopology() ?? topology, owner, until)
}

/** Opens a lab that is already up on this machine. */
export async function attachToLab<Names extends string = string>(
  library: LabLibrary,
  name: string,
  options: Pick<StartLabOptions, 'until'> = {},
): Promise<StartedLab<Names>> {
  const { features } = library
  const unknown = Object.keys(options).find(key => key !== 'until')
  if (unknown !== undefined)
    throw new StackError('ERR_BAD_ARGUMENT', `attachToLab has no option "${unknown}", only "until"`)
  checkOptions(options)
  if (typeof name !== 'string' || !isName(name))
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `attachToLab needs the name of a lab, not ${JSON.stringify(name)}`,
    )
  const lab = await (await import('../kinds/open-lab.ts')).openLab(features, name)
  const { topology } = lab
  if (!lab.summary().up) throw notUp(lab.directory)
  if (topology.mode === 'sim' || topology.machines !== undefined)
    throw new StackError('ERR_NOT_SUPPORTED', `the lab ${name} does not run in real time on one machine`, {
      hint: 'use commands such as "putnext lab fault" for it',
    })
  checkHolder(name, lab.summary().holder)
  const owner = await OwnerClient.start(features, { source: null, topology, isTemporary: false })
  return new StartedLab(library, topology, owner, options.until)
}

/**
 * Checks whether this user can run labs in namespaces on this machine, so that a test can be skipped. The modes
 * `inproc` and `sim` need no privileges.
 * @returns null if they work; otherwise the reason, with a remedy
 */
export async function whyNoLab(): Promise<string | null> {
  try {
    const { mode } = findAccess('start a lab in namespaces', ['tun'])
    loadShim()
    requireRedirects(mode)
    new LabDirectory(randomName()).prepare()
    return null
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    return error.hint === undefined ? error.message : `${error.message}; ${error.hint}`
  }
}

function checkOptions(options: StartLabOptions): void {
  const unknown = Object.keys(options).find(key => !OPTIONS.includes(key))
  if (unknown === 'on' || unknown === 'machines')
    throw new StackError('ERR_NOT_SUPPORTED', 'startLab cannot start a lab on several machines', {
      hint: 'use the command: putnext lab up FILE --on ssh:a,b',
    })
  if (unknown !== undefined)
    throw new StackError('ERR_BAD_ARGUMENT', `startLab has no option "${unknown}"`, {
      hint: didYouMean(unknown, OPTIONS),
    })
  for (const key of ['signal', 'until'] as const)
    if (options[key] !== undefined && typeof options[key]?.aborted !== 'boolean')
      throw new StackError('ERR_BAD_ARGUMENT', `the option "${key}" must be an AbortSignal`)
  for (const key of ['seed', 'portOffset'] as const) {
    const { [key]: value = 0 } = options
    if (!Number.isSafeInteger(value) || value < 0)
      throw new StackError('ERR_BAD_ARGUMENT', `the option "${key}" must be a whole number, 0 or greater`)
  }
}

const pathOf = (source: string | URL): string =>
  resolve(source instanceof URL ? fileURLToPath(source) : source)

const sourceOfFile = (path: string): LabSource => ({ name: path, text: readTextFile(path) })

function sourceOfObject(file: LabFileInput): LabSource {
  if (typeof file !== 'object' || file === null)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      'startLab needs the path of a lab file, or its content as an object',
    )
  // JSON would drop a function without a word.
  const refuseCode = (key: string, value: unknown): unknown => {
    if (typeof value !== 'function') return value
    throw new StackError('ERR_NOT_SUPPORTED', `"${key}" is a function, but the lab runs in other processes`, {
      hint: "export the module from a file, and name that file: modules: ['./my-module.ts']",
    })
  }
  const { version = 1, name = 'lab' } = file
  return { name: NO_FILE, text: JSON.stringify({ ...file, version, name }, refuseCode, 2) }
}

/** A name has at most 15 characters. */
function randomName(base?: string): string {
  const start = /[a-z0-9]{1,8}/.exec(String(base ?? '').toLowerCase())?.[0] ?? 'lab'
  return `${start}-${randomBytes(3).toString('hex')}`
}
