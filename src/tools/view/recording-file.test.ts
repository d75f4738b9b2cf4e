import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { recordingFeed } from './recording-feed.ts'
import { RecordingFile } from './recording-file.ts'

async function read(path: string): Promise<{ entries: number; isComplete: boolean }> {
  const found = { entries: 0, isComplete: true }
  const onIncomplete = (): void => {
    found.isComplete = false
  }
  const feed = await recordingFeed(path, { onProgress() {}, warn: text => expect.fail(text), onIncomplete })
  await feed.run(some => {
    found.entries += some.length
  }, new AbortController().signal)
  return found
}

it('a recording is incomplete until it is closed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-recording-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [path, killed] = [join(folder, 'r.jsonl'), join(folder, 'killed.jsonl')]
  const file = new RecordingFile(path, { name: 'lab', mode: 'sim', nodes: [], links: [] })
  await until(() => readFileSync(path).length > 0)
  expect(await read(path)).toEqual({ entries: 0, isComplete: false })
  file.take([{ type: 'finding', us: 1, text: 'first', isProblem: false }])
  await until(() => readFileSync(path, 'utf8').includes('first'))
  copyFileSync(path, killed)
  await file.close()
  expect(await read(killed)).toEqual({ entries: 1, isComplete: false })
  expect(await read(path)).toEqual({ entries: 1, isComplete: true })
})
