/**
 * Every example of `--help` runs in a project that has only the package's files. The scenes in help-examples/ give the
 * order, and what the examples presuppose. After you add or change an example, add it to a scene.
 */
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { COMMANDS } from '../../../src/entry/commands.ts'
import { npmFiles } from '../../../src/features/centre/pack/npm-files.ts'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { FLEET_SCENES } from './help-examples/fleets.ts'
import { NETWORK_SCENES } from './help-examples/networks.ts'
import { asPrinted, Stage } from './help-examples/stage.ts'
import { examplesOf } from './help-examples/steps.ts'
import { STORE_SCENES } from './help-examples/stores.ts'
import { TOOL_SCENES } from './help-examples/tools.ts'

const SCENES = [...NETWORK_SCENES, ...TOOL_SCENES, ...STORE_SCENES, ...FLEET_SCENES]
const EXAMPLES = COMMANDS.flatMap(({ examples }) => examples.map(({ command }) => command))
/** For what hangs. A scene has dozens of commands, and the machine may be busy. */
const SCENE_MS = 900_000

/** The examples that no scene runs, each with the reason. src/tools/cli/program.test.ts parses them. */
const NOT_RUN: Readonly<Record<string, string>> = {
  'boot image /srv/boot': 'needs a Linux kernel in /boot',
  'boot image --kernel ./linux --module megaraid_sas /srv/boot': "needs Debian's kernel package",
  'kv load n1 snapshot.db --replace --lease-ttl 0': 'needs the snapshot of a real etcd',
  'txn locate n2 10.77.5.2': 'needs a coordinator that was lost in the middle of a commit',
  'txn resolve n2 9f31 abort': 'needs a coordinator that was lost in the middle of a commit',
}

let project = ''

beforeAll(async () => {
  project = realpathSync(mkdtempSync(join(memoryFolder(), 'putnext-help-')))
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  const manifest = JSON.parse(readFileSync(join(PACKAGE_ROOT, 'package.json'), 'utf8'))
  // These are the files that npm packs. To pack and install them would cost many times more; install.test.ts does that.
  for (const path of await npmFiles(realpathSync(PACKAGE_ROOT), manifest))
    cpSync(join(PACKAGE_ROOT, path), join(project, 'node_modules/putnext', path))
  mkdirSync(join(project, 'node_modules/.bin'))
  symlinkSync(`../putnext/${manifest.bin.putnext}`, join(project, 'node_modules/.bin/putnext'))
})
afterAll(() => rmSync(project, { recursive: true, force: true }))

it('each example is in one scene, or has a reason', () => {
  expect([...SCENES.flatMap(examplesOf), ...Object.keys(NOT_RUN)].sort()).toEqual(EXAMPLES.toSorted())
})

it('the package has each of its files that an example names', () => {
  const paths = EXAMPLES.flatMap(line => asPrinted(line, project).split(' ')).filter(word =>
    word.startsWith(project),
  )
  expect(paths).not.toEqual([])
  expect(paths.filter(path => !existsSync(path))).toEqual([])
})

it('the scenes type an example as the installed help prints it', () => {
  const { examples } = COMMANDS.find(({ name }) => name === 'lab up')!
  const cwd = mkdtempSync(join(project, 'help'))
  const { stdout } = spawnSync(join(project, 'node_modules/.bin/putnext'), ['lab', 'up', '--help'], {
    cwd,
    encoding: 'utf8',
  })
  for (const { command } of examples) expect(stdout).toContain(`  ${asPrinted(command, project)}\n`)
})

const reason =
  missing('shim', 'namespaces', 'tun') || missingProgram('bash', 'nsenter', 'curl', 'ping', 'iperf3')

describe.skipIf(reason !== '')(titleWithSkipReason('the examples of the help', reason), () => {
  for (const scene of SCENES)
    it(`${scene.name} (${examplesOf(scene).length} examples)`, { timeout: SCENE_MS }, async ({ expect }) => {
      const stage = new Stage(project, scene)
      try {
        for (const written of scene.steps) {
          const step = typeof written === 'string' ? { line: written, isExample: true } : written
          const failure = await stage.play(step)
          if (failure !== null) expect.soft(failure).toBeNull()
          // The later steps would only fail for the same reason.
          if (failure !== null && (!step.isExample || step.stays)) break
        }
      } finally {
        await stage.close()
      }
    })

  for (const [line, why] of Object.entries(NOT_RUN)) it.skip(titleWithSkipReason(line, why), () => {})
})
