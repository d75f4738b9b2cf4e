/** The declarations as a user's compiler reads them, in a project that has only the packed files and `@types/node`. */
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { filesUnder, readSource } from '../../../scripts/project/check/source-text.mjs'
import { npmFiles } from '../../../src/features/centre/pack/npm-files.ts'
import { THRIFTY_COMPILER } from '../../support/compiler.ts'
import { memoryFolder } from '../../support/memory-folder.ts'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
const MANIFEST = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const ENTRY_POINTS = Object.keys(MANIFEST.exports)
  .filter(path => path !== './package.json')
  .map(path => `putnext${path.slice(1)}`)
const OPTIONS = ['--strict', '--noEmit', '--module', 'nodenext', '--target', 'es2022', '--types', 'node']

/** Our classes must fit where a program expects Node's, or an interface of ours, even without their private members. */
const USES = `
import type net from 'node:net'
import type { Server, Socket } from 'putnext/net'
import type { NodeOptions as OptionsOfNode } from 'putnext/node'
import type { VirtualMachine } from 'putnext/sim'
import type { Credentials, HeldCredentials } from 'putnext/trust'

export const asNodes = (socket: Socket, server: Server): [net.Socket, net.Server] => [socket, server]
export const asMachine = (machine: VirtualMachine): OptionsOfNode => ({ machine })
export const asCredentials = (held: HeldCredentials): Credentials => held
`

/** The features add these members, and a program must see them. */
const OF_PARTS = `
import type { Node as WholeNode, NodeConfig, NodeOptions, NodeStatus, ServiceContext } from 'putnext/node'

export const ofContext: (keyof ServiceContext)[] = ['store', 'cluster', 'centres', 'packageKeys', 'loadSelfView']
export const ofConfig: (keyof NodeConfig)[] = ['cluster', 'centre', 'trust', 'audit', 'power']
export const ofNode: (keyof WholeNode)[] = ['audit', 'follower', 'certificateProblem', 'authority', 'announced']
export const ofServices: (keyof WholeNode)[] = ['member', 'names', 'balancer', 'boot', 'election']
export const ofOptions: (keyof NodeOptions)[] = ['keeper']
export const ofStatus: (keyof NodeStatus)[] = ['certificateProblem', 'fullDisks', 'storeHasNoLeader', 'centre']
`

const OF_PARTS_IN_LABS = `
import type { InprocLab, LabNode } from 'putnext/lab'

export const ofLabNode: (keyof LabNode)[] = ['cluster', 'centre', 'trust', 'allowAfterJoin', 'audit', 'power']
export const ofLab: (keyof InprocLab)[] = ['authority']
`

/** Private members are left out, and an opaque type cannot be written by hand. */
const PRIVATE = `
import type { Mblk } from 'putnext/streams'

// @ts-expect-error
export type SelfPuts = Mblk['selfPuts']
// @ts-expect-error
export const shim: NodeOptions['shim'] = {}
`

/** The names that the manual's fragments take from the text around them. Of other packages, only vitest is installed. */
const SURROUNDINGS = `
declare module '*'
declare const node: import('putnext/node').Node
declare const socket: import('putnext/net').Socket
declare const mockServer: import('node:http').Server
declare function use(bytes: import('putnext').ReadonlyBytes, start: number, end: number): void
`

const NODE_TYPES = join(ROOT, 'node_modules/@types/node')

let project = ''

beforeAll(async () => {
  project = realpathSync(mkdtempSync(join(memoryFolder(), 'putnext-types-')))
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  // Npm chooses the files. To pack and install them would cost many times more; install.test.ts lets it do that.
  for (const path of await npmFiles(realpathSync(ROOT), MANIFEST))
    cpSync(join(ROOT, path), join(project, 'node_modules/putnext', path))
  mkdirSync(join(project, 'node_modules/@types'))
  symlinkSync(NODE_TYPES, join(project, 'node_modules/@types/node'))
})
afterAll(() => rmSync(project, { recursive: true, force: true }))

/** @returns the compiler's complaints, and the files that it has read */
function compile(...args: string[]): { errors: string[]; files: string[] } {
  const { status, stdout } = spawnSync(
    join(ROOT, 'node_modules/.bin/tsc'),
    // Only the files that come with the compiler itself go unchecked.
    [...OPTIONS, '--skipDefaultLibCheck', '--singleThreaded', '--listFiles', ...args],
    { cwd: project, env: { ...process.env, ...THRIFTY_COMPILER }, encoding: 'utf8' },
  )
  const lines = stdout.trimEnd().split('\n')
  const errors = lines.filter(line => !line.startsWith('/'))
  expect(status === 0, stdout).toBe(errors.length === 0)
  return { errors, files: lines.filter(line => line.startsWith('/')) }
}

it('imports every entry point, and passes tsc --strict without skipLibCheck', () => {
  const imports = ENTRY_POINTS.map((name, index) => `export * as entry${index} from '${name}'\n`)
  const program = imports.join('') + USES + OF_PARTS + OF_PARTS_IN_LABS + PRIVATE
  writeFileSync(join(project, 'program.mts'), program)
  const { errors, files } = compile('program.mts')
  expect(errors).toEqual([])
  // These types were read, and not those of the clone.
  expect(files).toContain(join(project, 'node_modules/putnext/dist/entry/index.d.ts'))
  expect(files.filter(path => path.endsWith('/worker_threads.d.ts'))).toEqual([
    join(realpathSync(NODE_TYPES), 'worker_threads.d.ts'),
  ])
})

describe("the manual's examples that import Putnext", () => {
  const usesPutnext = (code: string): boolean => /from 'putnext['/]/.test(code)
  let examples: string[] = []

  beforeAll(() => {
    cpSync(join(ROOT, 'docs'), join(project, 'docs'), { recursive: true })
    cpSync(join(ROOT, 'README.md'), join(project, 'docs/front.md'))
    for (const page of filesUnder(project, 'docs', /\.md$/)) {
      const text = readSource(project, page)
      for (const { index, 1: language, 2: code = '' } of text.matchAll(/^```([jt]s)\n([\s\S]*?)^```/gm)) {
        // Blank lines in front, so that an error names the line of the page.
        const before = text.slice(0, index).split('\n').length
        writeFileSync(join(project, `${page}.${before}.m${language}`), '\n'.repeat(before) + code)
      }
    }
    // The course's exercises are incomplete on purpose, and the programs that check them are no examples.
    examples = filesUnder(project, 'docs', /(?<!\bcheck|\bexercise)\.m?[jt]s$/).filter(path =>
      usesPutnext(readSource(project, path)),
    )
    writeFileSync(join(project, 'surroundings.d.ts'), SURROUNDINGS)
    symlinkSync(join(ROOT, 'node_modules/vitest'), join(project, 'node_modules/vitest'))
  })

  it.each([
    { language: 'ts', least: 10, options: [] },
    // JavaScript has no annotations for parameters, and no way to assert that a value is not null.
    {
      language: 'js',
      least: 100,
      options: [
        '--checkJs',
        '--noImplicitAny',
        'false',
        '--strictNullChecks',
        'false',
        '--useUnknownInCatchVariables',
        'false',
      ],
    },
  ])('pass the type check: $language', ({ language, least, options }) => {
    const files = examples.filter(path => path.endsWith(language))
    expect(files.length).toBeGreaterThan(least)
    const common = ['--allowImportingTsExtensions', '--lib', 'esnext', '--skipLibCheck']
    expect(compile(...common, ...options, 'surroundings.d.ts', ...files).errors).toEqual([])
  })
})
