// @module-tag long
/** Leases of a node's store, by commands. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { until } from '../../../../../test/support/until.ts'

const node = new StoreNode()
const run = node.run.bind(node)
beforeAll(() => {
  mkdirSync(join(node.directory, 'served'))
  return node.start(', nfs: {store: 127.0.0.1, exports: {data: {directory: served}}}')
})
afterAll(() => node.end())

/** Says that it runs, and does until a file is there. @returns its command line */
function program(name: string): { words: string[]; isRunning: () => boolean; number: () => string } {
  const file = join(node.directory, name)
  const text = `echo "$PUTNEXT_LEASE" > ${file}; trap 'exit 9' TERM; while [ ! -e ${file}.end ]; do sleep 0.05; done; exit 7`
  return {
    words: ['--', 'sh', '-c', text],
    isRunning: () => existsSync(file) && readFileSync(file).length > 0,
    number: () => readFileSync(file, 'utf8').trim(),
  }
}

it('lease run: one program at a time, its exit code, and the next in line', async () => {
  const [first, second] = [program('first'), program('second')]
  const running = run(['lease', 'run', 'n1', 'job', ...first.words])
  await until(async () => first.isRunning())
  expect(await run('lease run n1 job --wait 0s -- true')).toMatchObject({ code: 1, stdout: '' })
  const next = run(['lease', 'run', 'n1', 'job', ...second.words])
  await until(async () => (await run('lease list n1')).stdout.split('lease/job/').length === 3)
  expect(second.isRunning()).toBe(false)
  writeFileSync(join(node.directory, 'first.end'), '')
  expect((await running).code).toBe(7)
  await until(async () => second.isRunning())
  expect(BigInt(second.number())).toBeGreaterThan(BigInt(first.number()))
  writeFileSync(join(node.directory, 'second.end'), '')
  expect((await next).code).toBe(7)
})

it('lease revoke ends the program of a lease', async () => {
  const { words, isRunning } = program('third')
  const running = run(['lease', 'run', 'n1', 'job', '--ttl', '3s', ...words])
  await until(async () => isRunning())
  const { result } = JSON.parse((await run('lease list n1 --json')).stdout)
  const ours = result.leases.filter(({ keys }: { keys: string[] }) => keys[0]!.startsWith('lease/job/'))
  expect(ours).toMatchObject([{ ttlSeconds: 3, keyCount: 1 }])
  expect(await run('lease revoke n1 xyz')).toMatchObject({ code: 1 })
  expect(await run(`lease revoke n1 ${ours[0].id.slice(0, 8)}`)).toMatchObject({ code: 0 })
  const { code, stderr } = await running
  expect(code).toBe(1)
  expect(stderr).toContain('the store has ended it')
})

it('fs lock runs a program when the file server refuses all others', async () => {
  const { words, isRunning } = program('fourth')
  const running = run(['fs', 'lock', 'n1', 'data/report.txt', '--for', '10.0.0.9', ...words])
  await until(async () => isRunning())
  const { stdout } = await run('lease list n1')
  writeFileSync(join(node.directory, 'fourth.end'), '')
  expect((await running).code).toBe(7)
  expect(stdout).toContain('lease/files%2Fdata%2Freport.txt/')
  expect(stdout).toContain('nfs-lock/data/report.txt')
  expect(await run('fs lock n1 data/report.txt -- true')).toMatchObject({ code: 2 })
  expect(await run('fs lock n1 data/report.txt --for 10.0.0.9')).toMatchObject({ code: 2 })
})

it('lease run without a command, and with one that does not exist', async () => {
  expect(await run('lease run n1 job')).toMatchObject({ code: 2 })
  const { code, stderr } = await run('lease run n1 job -- no-such-program')
  expect([code, stderr]).toEqual([1, expect.stringContaining('cannot run no-such-program')])
  expect((await run('lease list n1')).stdout).not.toContain('lease/job')
})
