import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { openWatch, watchEarly } from './early-watches.ts'
import type { TimelineEntry } from './entries.ts'
import { requestWatch, takeWatchRequests } from './watch-request.ts'

it('a node keeps its first steps once for each watcher that has asked before its start', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'pn-early-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const control = join(folder, 'a.sock')
  requestWatch(control)
  requestWatch(control)
  const onCreated = (node: Node): void => watchEarly(node, takeWatchRequests(control))
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'a' }), {
    shim: null,
    onCreated,
  })
  onTestFinished(async () => void (await node.close()))
  const seesStart = (): boolean => {
    const seen: TimelineEntry[] = []
    const watch = openWatch(node, entries => seen.push(...entries))
    watch.report()
    watch.close()
    return seen.some(entry => entry.type === 'mark' && entry.text.startsWith('node.started'))
  }
  expect([seesStart(), seesStart(), seesStart()]).toEqual([true, true, false])
  expect(node.runtime.watcher).toBeNull()
  expect(readdirSync(folder)).toEqual([])
})
