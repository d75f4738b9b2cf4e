import { expect, it } from 'vitest'
import { COMMANDS, GROUPS, INTERNAL_COMMANDS, TOPICS } from '../../entry/commands.ts'
import { FEATURES } from '../../entry/features.ts'
import { resolveCommand } from './parse.ts'
import { programFor } from './program-for.ts'

const host = { features: async () => FEATURES }

it.each(['node run', 'lab up', 'ping', 'curl', 'kv put'])('"%s" gets no other command', async name => {
  const { commands } = await programFor([...name.split(' '), 'x'], host)
  expect(commands.map(command => command.name)).toEqual([name])
})

it.each(['--help', '--version', 'ping x', 'lab up x'])('"%s" is found without the features', async line => {
  const features = () => Promise.reject(new Error('loaded'))
  await expect(programFor(line.split(' '), { features })).resolves.toBeDefined()
})

it.each(['--help --all', 'node', 'node rnu', 'help ping', '--json ping'])(
  '"%s" gets all commands',
  async line => {
    expect(await programFor(line.split(' '), host)).toEqual({
      commands: COMMANDS,
      groups: GROUPS,
      topics: TOPICS,
      internal: INTERNAL_COMMANDS,
    })
  },
)

it('each name leads to the same command as in the whole table', async () => {
  for (const command of [...COMMANDS, ...INTERNAL_COMMANDS]) {
    const argv = command.name.split(' ')
    const { commands, groups, internal } = await programFor(argv, host)
    expect(resolveCommand(argv, commands, groups, internal)).toEqual({ kind: 'command', command, args: [] })
  }
})
