// A student's folder, with a part in each state.
import { appendFileSync, copyFileSync } from 'node:fs'
import { textOf } from '../commands.mjs'

const solution = part =>
  new URL(`docs/course/${part}/solution.mjs`, import.meta.resolve('putnext/package.json'))

for (const part of ['streams', 'stacks', 'rpc']) await textOf(`course start ${part} --no-view`)
for (const part of ['streams', 'stacks']) {
  copyFileSync(solution(part), `putnext-course/${part}.mjs`)
  await textOf(`course check ${part}`)
}
appendFileSync('putnext-course/stacks.mjs', '// changed after it passed\n')
