import { print, putnext } from '../commands.mjs'

async function printStates() {
  const { parts } = await putnext('course list')
  const begun = parts.filter(({ state }) => state !== 'not begun')
  print('parts', Object.fromEntries(begun.map(({ name, state }) => [name, state])))
}

await printStates()
await putnext('course check stacks --timeout 2m')
await printStates()
