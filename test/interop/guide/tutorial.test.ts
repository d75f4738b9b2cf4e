/** Follows docs/tutorial.md in an empty project: saves its files, and types its commands. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../../support/until.ts'
import { GuideShell, readerEnvironment } from './shell.ts'
import { mismatch, type Step, stepsOf } from './text.ts'

const TUTORIAL = readFileSync('docs/tutorial.md', 'utf8')
/** A block that the reader saves. Its first line is a comment with the file's name. */
const FILE = /^```(?:js|yaml)\n((?:#|\/\/) (\S+)\n[\s\S]*?)^```/gm

function makeProject(): string {
  const project = mkdtempSync(join(tmpdir(), 'putnext-tutorial-'))
  mkdirSync(join(project, 'node_modules'))
  symlinkSync(process.cwd(), join(project, 'node_modules/putnext'))
  for (const [, text = '', name = ''] of TUTORIAL.matchAll(FILE)) writeFileSync(join(project, name), text)
  return project
}

/** The command as the test types it, with one shell for the reader's two terminals. */
function typed({ command, expected }: Step): string {
  const line = command.replace('npx ', '').replace('putnext view', 'putnext view --no-open')
  const shown = expected.join('\n')
  if (shown.includes('Ctrl-C')) {
    const whileStarting = 'while kill -0 $! && ! grep -q Ctrl-C first.log; do sleep 0.1; done'
    return `wait; : >first.log; ${line} >first.log 2>&1 & ${whileStarting}; cat first.log`
  }
  // On a busy machine, an answer can take longer than ping's default of one second.
  const expectsAnswer = line.startsWith('putnext ping') && !shown.includes('100% packet loss')
  return expectsAnswer ? `${line} -W 60s` : line
}

/** The units of iperf depend on the speed of the machine. */
const withAnyUnit = (line: string): string => line.replace(/M(Bytes|bits)/g, '...$1')

/** Lines whose numbers prove the tutorial's point. In all other lines, any number matches. */
const EXACT = /\d+ packets transmitted.*|Each byte was copied \d\.|\{"limit":\d+\}/g

const IN_NAMESPACES = 'Run the lab in network namespaces'

async function follow(steps: readonly Step[]): Promise<void> {
  const project = makeProject()
  const shell = new GuideShell(project, readerEnvironment(project))
  onTestFinished(async () => {
    await shell.run('putnext lab down first')
    shell.close()
    rmSync(project, { recursive: true, force: true })
  })
  for (const step of steps) {
    const printed = await shell.run(typed(step))
    const context = `$ ${step.command}\n${printed}`
    const lines = printed.trim() === '' ? [] : printed.trimEnd().split('\n')
    expect(mismatch(lines, step.expected.map(withAnyUnit)), context).toBe('')
    for (const exact of step.expected.join('\n').match(EXACT) ?? [])
      expect(printed, context).toContain(exact.replace(/\.\.\.$/, ''))
  }
}

it(
  'each command of the tutorial prints what the page shows',
  async () => {
    const steps = stepsOf(TUTORIAL).filter(({ section }) => section !== IN_NAMESPACES)
    expect(new Set(steps.map(({ section }) => section)).size).toBe(5)
    await follow(steps)
  },
  4 * HANG_MS,
)

const reason =
  missing('shim', 'namespaces', 'tun') || (findProgram(['ping']) === null ? 'there is no ping' : '')

it.skipIf(reason !== '')(titleWithSkipReason('so does its last step, in namespaces', reason), async () => {
  const steps = stepsOf(TUTORIAL).filter(({ section }) => section === IN_NAMESPACES)
  expect(steps).toHaveLength(6)
  await follow(steps)
})

it('its module is the one in the README', () => {
  expect(TUTORIAL).toContain(readFileSync('docs/examples/modules/mtu.mjs', 'utf8'))
})
