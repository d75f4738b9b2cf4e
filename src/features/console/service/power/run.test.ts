import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { until } from '../../../../../test/support/until.ts'
import { sendSignal, statFields } from '../../../../stack/host/process/processes.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import { type MachinesContext, NodeMachines } from '../../../centre/service/server/machine-commands.ts'
import type { ConfigPart, KnownNode } from '../../../centre/service/server/parts.ts'
import { runPower, switchPower } from './run.ts'

const node = { name: 'n1', labels: { rack: 'r7', 'odd-one': '$(echo x); y', flag: '--all' } }
const on = (...words: string[]) => runPower({ on: words }, 'on', node)

it('passes the name and the labels as data', async () => {
  expect(await on('echo', '{name}-bmc', '--rack={label.rack}')).toBe('n1-bmc --rack=r7')
  expect(await on('sh', '-c', 'echo "$PUTNEXT_NODE $PUTNEXT_LABEL_ODD_ONE"')).toBe('n1 $(echo x); y')
  await expect(on('sh', '-c', 'echo {name}')).rejects.toThrow('$PUTNEXT_NODE')
  await expect(on('{label.rack}')).rejects.toThrow('must begin with a program')
  for (const key of ['odd-one', 'flag'])
    await expect(on('echo', `{label.${key}}`)).rejects.toThrow('cannot take')
  await expect(on('echo', '{label.constructor}')).rejects.toThrow('which n1 does not have')
})

it('reports a command that is absent, cannot start or fails', async () => {
  expect(await runPower(undefined, 'on', node)).toBeNull()
  expect(await runPower({ on: ['true'] }, 'off', node)).toBeNull()
  await expect(on('/no/such/program')).rejects.toThrow('cannot start /no/such/program: ENOENT')
  await expect(on('sh', '-c', 'echo no route >&2; exit 3')).rejects.toThrow('exit code 3: no route')
  expect(await on('seq', '100000')).toHaveLength(4_096)
})

it('a cycle does not take a failure of state for off, and says if it leaves the machine off', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-power-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const state = ['sh', '-c', 'if [ -e asked ]; then echo off | tee seen; else touch asked; exit 1; fi']
  const cycle = (...on: string[]) => switchPower({ off: ['true'], on, state }, 'cycle', node, { directory })
  expect(await cycle('cat', 'seen')).toMatchObject({ output: 'off' })
  await expect(cycle('/no/such/program')).rejects.toMatchObject({
    message: expect.stringContaining('n1 was switched off, but'),
    mayHaveRun: true,
  })
})

it('kills a command and its children when it is given up, and not the machine that it has started', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-power-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const isAlive = (pid: number): boolean => (statFields(pid)?.[0] ?? 'Z') !== 'Z'
  const slow = runPower({ on: ['sleep', '60'], timeoutMs: 20 }, 'on', node)
  await expect(slow).rejects.toMatchObject({ code: 'ERR_TIMED_OUT', mayHaveRun: true })

  const stop = new AbortController()
  const power = { on: ['sh', '-c', 'sleep 60 & echo $! > pid; wait'] }
  const running = runPower(power, 'on', node, { directory, signal: stop.signal })
  const pid = (): number => Number(readFileSync(join(directory, 'pid'), { encoding: 'utf8', flag: 'a+' }))
  await until(() => pid() > 0)
  stop.abort(new Error('given up'))
  await expect(running).rejects.toThrow('given up')
  await until(() => !isAlive(pid()))

  const machine = Number(await on('sh', '-c', 'sleep 60 & echo $!'))
  expect(isAlive(machine)).toBe(true)
  sendSignal(machine, 'SIGKILL')
})

it("a centre runs the commands of its own values, and never those of a node's file", async () => {
  const own = { power: { on: ['echo', 'reported'], off: ['echo', 'reported'] } }
  const nodes = new Map([['n1', { name: 'n1', own } as unknown as KnownNode]])
  const values: { power: object } = { power: { on: ['echo', '{label.rack}'] } }
  const config = { valuesOf: () => ({ values }), labelsOf: () => node.labels } as unknown as ConfigPart
  const context = {
    disk: Object.create(HostDisk.prototype),
    path: () => tmpdir(),
    runsPower: true,
  } as unknown as MachinesContext
  const machines = new NodeMachines(context, { nodes, signal: new AbortController().signal }, () => config)
  expect([await machines.power('n1', 'on'), await machines.power('n1', 'off')]).toEqual(['r7', null])

  // An upgrade must not switch off a machine that it cannot switch on.
  values.power = { off: ['echo', 'cut'] }
  expect(await machines.power('n1', 'off')).toBeNull()
  values.power = { off: ['echo', 'cut'], on: ['true'], state: ['echo', 'off'] }
  expect(await machines.power('n1', 'off')).toBe('cut')
})
