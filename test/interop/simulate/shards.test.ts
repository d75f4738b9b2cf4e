/** The reference's recipe for several cores. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

const ROOT = new URL('../../../', import.meta.url)
const TEST = `import { simulate } from '${new URL('dist/simulate/index.js', ROOT)}'
const seeds = await simulate({ seeds: 5 }, sim => sim.seed)
console.log('ran', seeds.map(({ value }) => value).join())
await simulate({ seeds: 2, record: false }, sim => { if (sim.seed === 1) throw new Error('planted') })`

it('shards on several cores run each seed once, and one that fails makes the command fail', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'putnext-shards-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(join(cwd, 'test.mjs'), TEST)
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { test: 'node test.mjs' } }))
  const [recipe] = /^seq 4 .*/m.exec(readFileSync(new URL('docs/guides/simulate.md', ROOT), 'utf8'))!
  const env = { ...process.env, npm_config_update_notifier: 'false' }
  const { status, stdout, stderr } = spawnSync('sh', ['-c', recipe.replaceAll('4', '2')], {
    cwd,
    env,
    encoding: 'utf8',
  })
  expect(stdout.match(/^ran .*/gm)?.sort()).toEqual(['ran 1,3,5', 'ran 2,4'])
  expect(stderr.match(/seed 1 failed/g)).toHaveLength(1)
  expect(status).toBe(123)
})
