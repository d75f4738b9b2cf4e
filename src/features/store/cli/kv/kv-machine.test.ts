// @module-tag long
/** `kv save` and `kv load` with `--machine`, on groups of one member. */
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { until } from '../../../../../test/support/until.ts'

it("a backup, and a survivor's directory, bring a state machine back", async () => {
  const node = new StoreNode()
  const at = (name: string): string => join(node.directory, name)
  const stops: (() => Promise<unknown>)[] = []
  onTestFinished(async () => {
    for (const stop of stops) await stop()
    await node.end()
  })
  const output = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await node.run(words)
    expect(code, stderr).toBe(0)
    return stdout
  }
  const found = async (name: string): Promise<void> => {
    const tickets = {
      module: resolve('docs/examples/services/tickets.ts'),
      directory: `${name}-data`,
      electionMs: 100,
    }
    const config = { version: 1, name, arena: { size: '16MiB' }, services: { stateMachines: { tickets } } }
    writeFileSync(at(`${name}.yaml`), JSON.stringify(config))
    const abort = new AbortController()
    const ended = node.run(['node', 'run', at(`${name}.yaml`)], { signal: abort.signal })
    stops.push(() => {
      abort.abort()
      return ended
    })
    await until(async () => (await node.run(`node status ${name}`)).code === 0)
    await output('cluster', 'found', name)
  }
  const call = (name: string, ...words: string[]) => output('cluster', 'call', name, 'tickets', ...words)
  const kv = (...words: string[]): string[] => ['kv', ...words, '--machine', 'tickets']

  await found('old')
  await call('old', 'buy', '2')
  expect(await output(...kv('save', 'old', at('backup')))).toBe(`tickets saved in ${at('backup')}\n`)
  await call('old', 'buy', '3')
  await stops.pop()!()
  expect(await node.run(kv('save', '--survivor', at('old-data'), at('rescue')))).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('may lack acknowledged changes'),
  })

  await found('new')
  expect(await output(...kv('load', 'new', at('backup')))).toBe(`tickets loaded from ${at('backup')}\n`)
  expect(await call('new', 'buy', '1')).toBe('3\n')
  expect(await node.run(kv('load', 'new', at('rescue')))).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('--replace'),
  })
  expect(await call('new', 'sold')).toBe('3\n')
  await output(...kv('load', 'new', at('rescue'), '--replace'))
  expect(await call('new', 'sold')).toBe('5\n')
})
