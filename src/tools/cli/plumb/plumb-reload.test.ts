import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type RunOptions, runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { ControlPort } from '../../../node/control/control.ts'
import { findStream } from '../../../node/plumbing/plumbing.ts'
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import { put } from '../../../stack/streams/putnext.ts'
// Before a test begins: on a busy machine this takes as long as a test may.
import './plumb.ts'

let directory: string
let file: string
let node: Node
let port: ControlPort

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-reload-'))
  file = join(directory, 'mark.mjs')
  write(1)
  const links = ['w0', 'w1'].map(name => ({ name, driver: 'wire', wire: name, modules: [file] }))
  const config = checkNodeConfig({ version: 1, name: 'n1', arena: { size: '4MiB' }, links })
  node = await Node.start(config, { shim: null })
  port = await ControlPort.open(node, { path: join(directory, 'n1.sock') })
})

afterEach(async () => {
  await port.close()
  expect((await node.close()).arenaWhole).toBe(true)
  rmSync(directory, { recursive: true })
})

/** A module that tells its version, how often it was replaced, and what `set` gave it. */
function write(version: number, open = '', put = ''): void {
  const streams = new URL('../../../stack/checks/index.ts', import.meta.url).href
  const text = `import { putnext } from '${streams}'
export const mark = {
  name: 'mark', hiwat: 2, lowat: 1,
  open: (q, options, former = 0) => { ${open}; return { version: ${version}, replaced: former, ...options } },
  close: () => {},
  handOver: q => q.state.replaced + 1,
  configure: (q, options) => { Object.assign(q.state, options) },
  describe: state => state,
  read: { put: putnext }, write: { put: (q, mp) => {
    ${put}
    putnext(q, mp)
  } },
}
`
  writeFileSync(file, text)
}

const run = (line: string, options: RunOptions = {}): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: directory },
    ...options,
  })
const marks = (): unknown[] =>
  node
    .plumbing()
    .flatMap(({ instances }) =>
      instances.filter(({ module }) => module === 'mark').map(({ settings }) => settings),
    )

it('all instances are replaced, with what was set and what they hand over; or none', async () => {
  await run('plumb n1 set w1 mark far=true')
  write(2)
  expect(await run(`plumb n1 reload ${file}`)).toMatchObject({
    code: 0,
    stdout: 'mark: 2 instances replaced\n',
  })
  expect((await run(`plumb n1 reload ${file}`)).stdout).toBe('mark: this version runs already\n')
  const now = [
    { version: 2, replaced: 1 },
    { version: 2, replaced: 1, far: true },
  ]
  expect(marks()).toEqual(now)
  write(3, 'if (options) throw new RangeError("too far")')
  expect(await run(`plumb n1 reload ${file}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(
      'mark on w1 does not start, and the old version keeps running: too far',
    ) as string,
  })
  writeFileSync(file, 'export const = 1')
  expect((await run(`plumb n1 reload ${file}`)).code).toBe(78)
  expect(marks()).toEqual(now)
  await run('plumb n1 push w0 mark')
  expect(marks()[0]).toMatchObject({ version: 2 })
  expect((await run('plumb n1 reload')).code).toBe(2)
})

it('warns of an installed package that keeps its old version', async () => {
  mkdirSync(join(directory, 'node_modules'), { recursive: true })
  const helper = join(directory, 'node_modules/helper.mjs')
  writeFileSync(helper, '')
  appendFileSync(file, "import './node_modules/helper.mjs'")
  expect((await run(`plumb n1 reload ${file}`)).stderr).toBe('')
  utimesSync(helper, 1, 1)
  expect((await run(`plumb n1 reload ${file}`)).stderr).toMatch(
    /keeps the old version of .*helper\.mjs.*restart/,
  )
  expect(node.runtime.deviations.read().deviations).toMatchObject([
    { kind: 'skipped', place: 'mark.mjs', text: expect.stringContaining('helper.mjs') },
  ])
})

it('--watch: after each change, and past a mistake', async () => {
  const stop = new AbortController()
  const watching = run(`plumb n1 reload ${file} --watch`, { signal: stop.signal })
  const has = (version: number) =>
    until(() => (marks()[0] as { version: number }).version === version, 'it is new')
  await has(1)
  write(2)
  await has(2)
  writeFileSync(file, 'export const = 1')
  const isRefused = (): boolean => node.events.since(0).some(({ name }) => name === 'plumbing.reload-refused')
  await until(isRefused, 'the mistake is seen')
  write(4)
  await has(4)
  stop.abort()
  const { stdout, stderr } = await watching
  expect(stdout).toContain('mark: 2 instances replaced\n')
  expect(stderr).toContain('does not load')
})

it('--watch: also after a change of an imported file', async () => {
  const stop = new AbortController()
  const helper = join(directory, 'watched.mjs')
  writeFileSync(helper, '')
  appendFileSync(file, "import './watched.mjs'")
  const watching = run(`plumb n1 reload ${file} --watch`, { signal: stop.signal })
  const has = (replaced: number) =>
    until(() => (marks()[0] as { replaced: number }).replaced === replaced, 'it is new')
  await has(1)
  utimesSync(helper, 1, 1)
  await has(2)
  stop.abort()
  expect((await watching).stderr).not.toContain('old version')
})

/** Something passes through the modules of a link. */
function send(link: string): void {
  const stream = findStream(node.runtime, link)
  put(stream.find(stream.modules[0]!).other, allocb(node.runtime.arena, 64)!)
}

it('--watch: a module that throws is told of with its line, and a corrected version is put back with its options', async () => {
  const stop = new AbortController()
  const modules = () => findStream(node.runtime, 'w1').modules
  await run('plumb n1 insert w1 capture --below mark')
  await run('plumb n1 push w1 capture')
  await run('plumb n1 set w1 mark far=true')
  const watching = run(`plumb n1 reload ${file} --watch`, { signal: stop.signal })
  write(2, '', 'if (q.state.far) throw new RangeError("too far")')
  await until(() => (marks()[0] as { version: number }).version === 2, 'it is new')
  send('w1')
  expect(node.failedModules()).toMatchObject([{ module: 'mark', isStopped: true }])
  await run('plumb n1 pop w0')
  expect((await run(`plumb n1 reload ${file}`)).stdout).toMatch(/1 instance restored.*1 failed at once/)
  write(3)
  await until(() => node.failedModules().length === 0, 'it is back')
  stop.abort()
  const { stdout, stderr } = await watching
  expect(stderr).toMatch(/w1\/mark\.write threw .*too far\n {2}at .*mark\.mjs:10\n/)
  expect(stdout).toContain('mark: 1 instance restored, with the previous options\n')
  expect(modules()).toEqual(['capture', 'mark', 'capture#2'])
  expect(marks()).toEqual([{ version: 3, replaced: 0, far: true }])
})

it('refuses a reload with a hook that is never called', async () => {
  writeFileSync(file, readFileSync(file, 'utf8').replace('handOver:', 'handOvr:'))
  expect(await run(`plumb n1 reload ${file}`)).toMatchObject({
    code: 78,
    stderr: expect.stringContaining('never calls "handOvr"; did you mean "handOver"?'),
  })
  expect(marks()).toMatchObject([{ version: 1 }, { version: 1 }])
})

it('warns of a counter that is no number', async () => {
  writeFileSync(file, readFileSync(file, 'utf8').replace('handOver:', 'counters: () => ({ fresh: NaN }), $&'))
  await run(`plumb n1 reload ${file}`)
  const { stdout, stderr } = await run('plumb n1')
  expect(stdout).toContain('fresh is not a number')
  expect(stderr).toContain('the counter "fresh" is not a number; start it at 0')
  expect(node.events.since().filter(({ name }) => name === 'module.bad-counter')).toHaveLength(1)
})

it("says what to do with a service's file", async () => {
  writeFileSync(file, 'export default { start() {} }')
  expect((await run(`plumb n1 reload ${file}`)).stderr).toMatch(/exports a service.*restart the node/s)
})
