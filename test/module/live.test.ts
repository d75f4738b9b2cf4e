/** From `module new` to a running picture that follows each save. The lab's process needs the built package. */
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { readJournal, summarize } from '../../src/lab/state/journal.ts'
import { isAlive } from '../../src/lab/state/marks.ts'
import type { CodeStatus, LabReply, NowReply, PlumbingReply } from '../../src/tools/timeline/api-types.ts'
import { runLine } from '../support/cli/run-line.ts'
import { showPage } from '../support/cli/show-page.ts'
import { freePort } from '../support/free-port.ts'
import { until } from '../support/until.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }
const folder = mkdtempSync(join(tmpdir(), 'pn-live-'))
const env = { PUTNEXT_STATE_DIR: join(folder, 's') }
afterAll(() => rmSync(folder, { recursive: true }))

async function create(name: string, flags = ''): Promise<{ lab: string; file: string; text: string }> {
  const made = await runLine(PROGRAM, `module new ${name} ${folder}/${name}${flags}`, { env })
  expect(made.stderr).toMatch(new RegExp(`next: putnext view .*${name}/lab.yaml`))
  const file = `${folder}/${name}/${name}.mjs`
  return { lab: `${folder}/${name}/lab.yaml`, file, text: readFileSync(file, 'utf8') }
}

async function show(line: string) {
  const page = await showPage(PROGRAM, line, env)
  const status = async (condition: (code: CodeStatus) => boolean): Promise<CodeStatus> => {
    let found: NowReply['code']
    await page.when(({ code }) => (found = code) !== undefined && condition(found))
    return found!
  }
  /** Waits until a counter of a module has risen above 0. */
  const counts = (node: string, module: string, counter: string) =>
    until(async () => {
      await delay(50)
      const { now } = await page.ask<PlumbingReply>(`plumbing?q=${JSON.stringify({ node })}`)
      const instances = now?.streams.flatMap(stream => stream.instances) ?? []
      return instances.some(one => one.module === module && one.counters[counter]! > 0)
    })
  /** Waits for a mistake that is shown at the line which has this text. */
  const wrongAt = (text: string) =>
    status(({ mistake }) => mistake?.excerpt.find(one => one.isWrong)?.code.includes(text) === true)
  return { ...page, status, counts, wrongAt }
}

it('runs each save, shows each kind of mistake at its line, and recovers', async () => {
  const { lab, file, text } = await create('hop')
  writeFileSync(file, text.replace('const EVERY = 0', 'const EVERY = = 0'))
  const page = await show(`view ${lab}`)
  const line = text.split('\n').indexOf('const EVERY = 0') + 1
  expect(await page.wrongAt('= = 0')).toMatchObject({ state: 'stopped' })
  expect((await page.ask<LabReply>('lab')).opening.plumbing).toBe('client')

  // The helper does not exist yet, and the editor saves by a rename.
  writeFileSync(`${file}~`, text.replace('const EVERY = 0', "import { EVERY } from './helper.mjs'"))
  renameSync(`${file}~`, file)
  await page.status(({ mistake }) => /Cannot find module .*helper.mjs/.test(mistake?.text ?? ''))
  const helper = `${folder}/hop/helper.mjs`
  writeFileSync(helper, '\nexport const EVERY = ) 3')
  expect((await page.wrongAt(') 3')).mistake!.place).toMatch(/helper.mjs:2$/)
  writeFileSync(helper, 'export const EVERY = missing')
  await page.wrongAt('= missing')
  for (const piece of ['', 'export const', 'export const EVERY = 3']) writeFileSync(helper, piece)
  await page.counts('client', 'hop', 'dropped')

  rmSync(file)
  await page.status(({ mistake }) => /no module file/.test(mistake?.text ?? ''))
  writeFileSync(file, text.replace('  close: () => {},\n', ''))
  await page.wrongAt('export const hop')
  writeFileSync(file, text.replace('configure:', 'configur:'))
  await page.wrongAt('configur:')
  writeFileSync(file, text.replace("name: 'hop'", "name: 'mtu'"))
  await page.status(({ mistake }) => /"hop"; .*hop.mjs defines the module "mtu"/.test(mistake?.text ?? ''))
  writeFileSync(file, text.replace('dropped: 0 }', 'dropped: 0, odd: NaN }'))
  await page.counts('client', 'hop', 'up')
  const warned = await page.status(({ mistake }) => /^client: .*odd/.test(mistake?.text ?? ''))
  expect(warned.state).toBe('runs')
  writeFileSync(file, text.replace('state.counters.up++', 'state.countrs.up++'))
  expect(await page.wrongAt('countrs')).toMatchObject({ state: 'runs' })
  await page.when(({ findings }) => findings.some(one => one.text.includes('1 failure of the module hop')))
  writeFileSync(file, text.replace('dropped: 0 }', 'dropped: 0, fresh: 1 }'))
  await page.counts('client', 'hop', 'fresh')
  const { code, findings } = await page.ask<NowReply>('now')
  expect(code).toMatchObject({ state: 'runs', mistake: null })
  expect(findings.filter(one => one.text.includes('failure'))).toEqual([])

  const said = await page.stop()
  expect(said.code).toBe(0)
  expect(said.stderr).toContain(`hop.mjs:${line}`)
  expect(said.stderr).toContain(`warning: ${warned.mistake!.text}`)
  expect(said.stderr).toMatch(/> +\d+ \| +state.countrs.up\+\+/)
})

it('leaves no process and no folder if the command is killed while a module loops', async () => {
  const { lab, file, text } = await create('spin')
  const marker = `${folder}/loops`
  const loop = `process.getBuiltinModule('node:fs').writeFileSync('${marker}', '')
    for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);`
  writeFileSync(file, text.replace('state.counters.up++', loop))
  const words = ['dist/cli/main.js', 'view', lab, '--no-open', '--port', String(await freePort())]
  const view = spawn(process.execPath, words, { env: { ...process.env, ...env }, stdio: 'ignore' })
  await until(() => existsSync(marker)).finally(() => view.kill('SIGKILL'))
  const directory = join(env.PUTNEXT_STATE_DIR, 'spin')
  const owner = summarize(readJournal(join(directory, 'journal'))).owner!
  onTestFinished(() => void (isAlive(owner) && process.kill(owner.pid, 'SIGKILL')))
  await until(() => !isAlive(owner), "the end of the lab's process")
  expect(existsSync(directory)).toBe(false)
})

it.each([
  ['packet', /up\(packet, state\) \{/],
  ['connection', /down\(bytes, send, state, isLast\) \{/],
  ['queue', /enqueue\(queue, packet\) \{/],
  ['congestion', /ack\(flow, sample\) \{/],
  ['driver', /send\(mp, \{ active \}, link\) \{/],
  ['protocol', /input\(path, data\) \{/],
  ['transport', /\breceive\(.*\) \{/],
])('the lab of the kind %s has traffic that reaches the code', async (kind, hook) => {
  const { lab, file, text } = await create(`my-${kind}`, ` --kind ${kind} --language js`)
  writeFileSync(file, text.replace(hook, "$& throw new Error('on purpose');"))
  const page = await show(`view ${lab}`)
  expect(await page.wrongAt('on purpose')).toMatchObject({ state: 'runs' })
})

it("runs a student's file in the simulated lab of a lesson", async () => {
  const page = await show(`course start streams --mine --folder ${folder}/course`)
  await page.wrongAt('the hole is not filled yet')
  writeFileSync(`${folder}/course/streams.mjs`, readFileSync('docs/course/streams/solution.mjs'))
  await page.when(({ code, extent }) => code?.saves === 1 && code.state === 'runs' && extent.seconds > 0.3)
  expect(await page.ask<NowReply>('now')).toMatchObject({ code: { mistake: null }, abilities: { pace: 1 } })
  const other = await runLine(PROGRAM, `course start leases --mine --folder ${folder}/course`, { env })
  expect(other).toMatchObject({ code: 2, stderr: expect.stringContaining('does not run the code') })
})
