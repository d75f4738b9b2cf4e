import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { SweepInputs } from './inputs.ts'
import { planSweep } from './plan.ts'

it('finds a variable whose values all give the same lab', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-inputs-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(
    join(folder, 'l.yaml'),
    `{ version: 1, name: l, variables: { near: 1ms, usual: 1ms, one: 1mbit }, nodes: { a: {}, b: {} },
       defaults: { link: { impair: { delay: $usual } } },
       links: [{ endpoints: [a, b], impair: { delay: $near, rate: $one } }] }`,
  )
  const plan = planSweep({ near: '1ms,2ms', usual: '3ms,4ms', one: '2mbit' }, [1])
  const inputs = new SweepInputs(FEATURES, join(folder, 'l.yaml'), { mode: 'sim' })
  for (const combination of plan.combinations) inputs.labOf(combination)
  expect(inputs.findUnusedVariables(plan.values)).toMatchObject([{ place: '--set usual' }])
})

it.each([
  ['flows a b for=1s congestion=cubic', ['cc']],
  ['iperf a b window=1MB', ['buffer']],
  ['flows a b for=1s', []],
  ['flows a b for=1s congestion=cubic, at 1s: iperf a b', []],
  ['ping a b', []],
])('finds the variables that "%s" overrides', (events, names) => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-inputs-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(
    join(folder, 'l.yaml'),
    `{ version: 1, name: l, variables: { cc: cubic, buffer: 1MB }, nodes: { a: {}, b: {} }, links: [a -- b],
       defaults: { node: { tcp: { congestion: $cc, receiveBytesMax: $buffer } } }, events: [at 0s: ${events}] }`,
  )
  const plan = planSweep({ cc: 'cubic,bbr', buffer: '1MB,2MB' }, [1])
  const inputs = new SweepInputs(FEATURES, join(folder, 'l.yaml'), { mode: 'sim' })
  for (const combination of plan.combinations) inputs.labOf(combination)
  expect([...inputs.findOverriddenVariables(plan.values).keys()]).toEqual(names)
})
