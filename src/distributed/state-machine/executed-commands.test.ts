import { expect, it } from 'vitest'
import { type CommandInput, ExecutedCommands } from './executed-commands.ts'

it('gives each command back as it was, whichever field differs from the one before', () => {
  const changes: Partial<CommandInput>[] = [
    {},
    { seed: 2 ** 32 - 1, argument: new Uint8Array(2_000).fill(7) },
    { name: 'zurück' },
    { nowMs: 1_800_000_000_000.5 },
    { waitingCount: 3 },
    { waitingBytes: 70_000 },
    { argument: new Uint8Array(0) },
  ]
  let last: CommandInput = {
    name: 'add',
    argument: Uint8Array.of(1),
    nowMs: 0,
    seed: 0,
    waitingCount: 0,
    waitingBytes: 0,
  }
  const commands = changes.map(change => (last = { ...last, ...change }))
  const done = new ExecutedCommands()
  expect(done.isEmpty).toBe(true)
  for (const command of commands) done.add(command)
  expect(done.isEmpty).toBe(false)
  expect([...done]).toEqual(commands)
})
