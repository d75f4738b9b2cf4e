import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { LOG_CHUNK_BYTES, LOG_TAIL_BYTES, LogFollower, saveLogChunks } from './log-copies.ts'

function machine() {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-logs-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [follower, copies] = [new LogFollower(folder), join(folder, 'copies')]
  /** @returns the copy of `a.log` */
  const print = (text: string | Buffer, file = 'a.log'): string => {
    appendFileSync(join(folder, file), text)
    saveLogChunks(copies, 1, follower.next())
    return readFileSync(join(copies, 'a.log'), 'utf8')
  }
  return { print, copies }
}

it("copies each byte of a log once, and gives the fabric's logs their machine's number", () => {
  const { print, copies } = machine()
  const text = Buffer.from('one\né\n')
  print(text.subarray(0, 5))
  print('', 'empty.log')
  for (const file of ['fabric.relay.log', 'a.key']) print('x', file)
  expect(print(text.subarray(5))).toBe('one\né\n')
  expect(readdirSync(copies).sort()).toEqual(['a.log', 'fabric.relay.2.log'])
})

it('keeps the end of a flood, and marks the gaps', () => {
  const { print } = machine()
  const flood = 'x'.repeat(LOG_CHUNK_BYTES)
  expect(print(`lost${flood}`)).toBe(`\n[putnext: a part of this log was not kept]\n${flood}`)
  for (let bytes = 0; bytes < 2 * LOG_TAIL_BYTES; bytes += flood.length) print(flood)
  const copy = print('last')
  expect(copy.length).toBeLessThan(2 * LOG_TAIL_BYTES)
  expect(copy).toMatch(/^\n\[putnext: .*\]\nx+last$/)
})
