/** Congestion controls as users' files: the example Vegas, and a copy of BBR. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import vegas from '../../docs/examples/modules/vegas.ts'
import { Bottleneck } from '../support/inet/tcp/bottleneck.ts'

const ROOT = join(import.meta.dirname, '../..')

it('vegas.ts fills the link with a few segments in its queue, also after the rate changes', () => {
  const path = new Bottleneck().add(vegas)
  for (const rate of [10, 4, 8]) {
    path.link.bitsPerSecond = rate * 1e6
    path.run(3)
    const { megabits, queueMs, loss } = path.run(1)
    expect(megabits / rate).toBeGreaterThan(0.95)
    expect(queueMs).toBeLessThan((6 * 1_500 * 8) / (rate * 1e3))
    expect(loss).toBe(0)
  }
})

it("BBR imports only types of putnext/congestion, and gives the same results as a user's file", () => {
  const read = (name: string): string =>
    readFileSync(join(ROOT, 'src/stack/transport/congestion', name), 'utf8')
  const source = read('bbr.ts')
  const [line, names] = /^import type \{([^}]*)\} from '\.\/control\.ts'$/m.exec(source)!
  expect(source.replace(line, '')).not.toMatch(/\b(import|require)\b|from '/)
  expect(read('index.ts').match(/\w+/g)).toEqual(expect.arrayContaining(names!.match(/\w+/g)!))

  const directory = mkdtempSync(join(tmpdir(), 'putnext-bbr-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'mine.ts')
  writeFileSync(
    file,
    `import { defineCongestionControl } from 'putnext/congestion'
    ${source.replace('./control.ts', 'putnext/congestion')}
    export default defineCongestionControl({ ...bbr, name: 'mine' })`,
  )
  const words = [
    'sim',
    'congestion',
    'bbr',
    file,
    '--link',
    'rate=4mbit delay=20ms loss=1%',
    '--seconds',
    '3',
    '--json',
  ]
  const output = execFileSync(process.execPath, [join(ROOT, 'dist/cli/main.js'), ...words], { stdio: 'pipe' })
  const [, builtIn, mine] = JSON.parse(output.toString()).result.links[0].results
  expect(mine).toEqual({ ...builtIn, control: 'mine' })
  expect(mine.bitsPerSecond).toBeGreaterThan(2e6)
})
