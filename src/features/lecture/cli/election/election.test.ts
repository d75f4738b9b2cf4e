/** `putnext election` on lab files; between processes it is in test/lab. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { runLine, type Said } from '../../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-election-'))
afterAll(() => rmSync(directory, { recursive: true }))

const run = (line: string): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env: { PUTNEXT_STATE_DIR: directory } })

function labFile(text: string): string {
  const file = join(directory, 'lab.yaml')
  writeFileSync(file, `version: 1\nname: x\n${text}`)
  return file
}
const MEMBERS = 'members: {a: 10.77.1.2, b: 10.77.2.2, c: 10.77.3.2}'
const NODES = `nodes: {a: , b: , c: }\nlinks: [a -- b, b -- c, c -- a]\n`

it('tells people and programs who won, and how', async () => {
  const file = labFile(`${NODES}defaults: {node: {services: {election: {${MEMBERS}, rule: smallest}}}}\n`)
  const { code, stdout } = await run(`election ${file}`)
  expect(code).toBe(0)
  for (const text of [
    'a nominates itself',
    'c judges a the best, and acknowledges the nomination by a',
    'a has the acknowledgments of a majority',
    'a announces a',
    'b agrees to a',
    'a is elected: a quorum agrees',
    'election 1: a\n',
  ])
    expect(stdout).toContain(text)
  const { result } = JSON.parse((await run(`election ${file} --json`)).stdout)
  expect(result.elections).toMatchObject([{ election: 1, winner: 'a' }])
})

it('exit code 1 if nobody can win; 2 without members; a node that does not run is named', async () => {
  const service = `services: {election: {${MEMBERS}}}`
  const alone = labFile(`nodes: {a: {${service}}, b: }\nlinks: [a -- b]\n`)
  const { code, stdout } = await run(`election ${alone}`)
  expect([code, stdout]).toEqual([1, expect.stringContaining('election 1: no winner yet')])
  expect(await run(`election ${labFile(NODES)}`)).toMatchObject({ code: 2 })
  expect((await run('election x/a')).stderr).toContain('no node named "x/a" is running')
})
