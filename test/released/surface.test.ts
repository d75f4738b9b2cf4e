// @module-tag heavy
/**
 * Today's build has all that the last release offered: its exports, types, commands, flags, exit codes, keys, routes
 * and names in stubs. If this fails, restore what it names, or list a break. Marking a member `@internal` removes it.
 *
 * No existing tool compares the types, by their documentation. API Extractor writes a report, but does not tell an
 * addition from a loss. tsdiff is a prototype that tests assignability, which misses a removed optional field.
 * semver-checks leaves many changes to a reviewer, where a test needs a verdict.
 */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, it } from 'vitest'
import { RELEASES } from '../../scripts/project/figures/releases.mjs'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { THRIFTY_COMPILER } from '../support/compiler.ts'
import { HERE, inTemporaryFolder, LAST, VERSIONS } from './files.mjs'
import { generateAgain } from './stubs.ts'
import { describeSurface, missingFrom } from './surface.mjs'
import { NOT_BUILT, ROOT } from './today.ts'
import { unobtainableArguments } from './types/arguments.mjs'
import { lossesSince } from './types/compare.mjs'
import type { Declarations } from './types/shapes.mjs'

interface Break {
  /** Words of its step under "Before you upgrade", in the changelog's section "Unreleased". */
  readonly step: string
  /** What this test prints without the entry. */
  readonly losses: readonly string[]
}

/** The deliberate breaks since the last release. Users must gain by each. A release empties the list. */
const BREAKS: readonly Break[] = [
  {
    step: 'A function of a definition that is never called is refused',
    losses: ['ControlClient.change().warnings is gone'],
  },
  {
    // These types have another default for the type argument of EventEmitter.
    step: 'A project that uses TypeScript needs `@types/node` 26',
    losses: [
      ...['DatagramSocket', 'Server', 'Socket', 'StreamSocket'].map(
        type => `${type}.(extends EventEmitter)<0> is no longer tuple`,
      ),
      'StreamSocket.(extends EventEmitter)<0> no longer accepts tuple',
    ],
  },
  {
    step: 'Remove the option `loseUnsynced`',
    losses: ['SimulateOptions.loseUnsynced is gone', 'PrepareServer(options).loseUnsynced is gone'],
  },
  { step: 'A filter rule that cannot see its traffic is refused', losses: ['RuleFilter.unseen is gone'] },
  {
    step: "A command's context has the new member `schedule`",
    losses: ['StateMachineContext.schedule is new and required'],
  },
  {
    // Both were marked as internal in 0.7.0. Its record has them because a plug-in declared them outside the class.
    step: 'The undocumented methods `callStateMachine` and `stateMachinesReady` of `ControlClient` are gone',
    losses: ['callStateMachine', 'stateMachinesReady'].map(
      name => `exports > ./node > ControlClient > ${name} is gone`,
    ),
  },
  {
    step: "The method `find` of a service's context is gone from its type",
    losses: ['OwnServiceContext.find is gone', 'ServiceContext.find is gone'],
  },
  { step: '`signedCode.prepare` takes only the path', losses: ['CodeGate.prepare(strip) is gone'] },
  {
    step: 'Write `lab.address(node)` for `lab.kernelAddress(node)`',
    losses: ['StartedLab.kernelAddress is gone'],
  },
  {
    step: "The field `kernel` of `LabNode` and of a node in a lab's status is gone",
    losses: ['LabNode.kernel is gone', 'NodeStatus~2.kernel is gone'],
  },
  {
    step: '`rpcgen` no longer writes sets such as `colorValues`',
    losses: ['calculator-codecs.ts: operationValues is gone', 'files-codecs.ts: fileStatusValues is gone'],
  },
  {
    step: "The console's `from` may now be `anyone`",
    losses: ['ControlClient.services()', 'ServicesConfig'].flatMap(type =>
      ['is no longer Array', "may now be 'anyone'", 'may now be ReadonlyArray'].map(
        change => `${type}.console.from ${change}`,
      ),
    ),
  },
]

interface Loss {
  readonly text: string
  /** How a program reaches the type that has lost something. */
  readonly path?: string
}

/** @returns each way in which the losses, the list of breaks and the changelog disagree */
function disagreements(losses: readonly Loss[], breaks: readonly Break[], changelog: string): string[] {
  const unreleased = changelog.split(/^## /m).find(part => part.startsWith('Unreleased\n')) ?? ''
  const steps = unreleased.split(/^### /m).find(part => part.startsWith('Before you upgrade\n')) ?? ''
  const listed = breaks.flatMap(one => one.losses)
  return [
    ...losses
      .filter(({ text }) => !listed.includes(text))
      .map(({ text, path }) => (path ? `${text} (reached by ${path})` : text)),
    ...listed.filter(one => !losses.some(({ text }) => text === one)).map(one => `this is no break: ${one}`),
    ...breaks.filter(one => one.losses.length === 0).map(({ step }) => `this step has no break: ${step}`),
    ...breaks
      .filter(({ step }) => step.trim() === '' || !steps.includes(step))
      .map(({ step }) => `the changelog lacks the step: ${step}`),
  ]
}

/** Uses a process of its own, because the compiler's API blocks. */
async function describeTodaysTypes(): Promise<Declarations> {
  const program = `import { describeTypes } from './types/describe.mjs'
    console.log(JSON.stringify(describeTypes(process.argv[1])))`
  const env = { ...process.env, ...THRIFTY_COMPILER }
  const args = ['--input-type=module', '-e', program, ROOT]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: HERE, env, maxBuffer: 2 ** 26 })
  return JSON.parse(stdout)
}

const recorded = (name: string) => JSON.parse(readFileSync(join(LAST, name), 'utf8'))

it('every release is recorded', () => {
  // No figures are compared with the first release, so RELEASES lacks it.
  expect(VERSIONS).toEqual(['0.1.0', ...RELEASES.map(({ version }) => version)])
})

it('a break passes only if it is real, listed, and has a step for the next release', () => {
  const changelog = (section: string, heading: string): string =>
    `## ${section}\n\n### ${heading}\n\n- Call g.\n`
  const right = changelog('Unreleased', 'Before you upgrade')
  const losses = [{ text: 'f is gone' }]
  const breaks = [{ step: 'Call g', losses: ['f is gone'] }]
  expect(disagreements(losses, breaks, right)).toEqual([])
  expect(disagreements(losses, [], right)).toEqual(['f is gone'])
  expect(disagreements([], breaks, right)).toEqual(['this is no break: f is gone'])
  for (const wrong of [changelog('0.7.0', 'Before you upgrade'), changelog('Unreleased', 'Fixed')])
    expect(disagreements(losses, breaks, wrong)).toEqual(['the changelog lacks the step: Call g'])
})

describe.skipIf(NOT_BUILT !== '')(titleWithSkipReason("today's build", NOT_BUILT), () => {
  let types: Declarations
  beforeAll(async () => {
    types = await describeTodaysTypes()
  })

  it('differs from the last release only by the listed breaks', async () => {
    const missing = [
      ...missingFrom(recorded('surface.json'), await describeSurface(ROOT)),
      ...(await inTemporaryFolder(generateAgain)),
    ]
    const losses = [
      ...missing.map(place => ({ text: `${place} is gone` })),
      ...lossesSince(recorded('types.json'), types),
    ]
    expect(disagreements(losses, BREAKS, readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8'))).toEqual([])
  })

  it('asks a program for no argument that it cannot get', () => {
    expect(unobtainableArguments(types)).toEqual([])
    const ofMblk = { ...types, exports: { lab: { freemsg: types.exports['putnext/streams']!['freemsg']! } } }
    expect(unobtainableArguments(ofMblk)).toEqual([expect.stringMatching(/^freemsg\(mp\) needs Mblk/)])
  })
})
