import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type JournalEntry, LabJournal, readJournal, readSummary, summarize } from './journal.ts'
import { CHECKPOINT_BYTES, checkpointPath } from './journal-checkpoint.ts'
import { JournalTail } from './journal-tail.ts'
import { knownLabs, LabDirectory, removeStaleClaims } from './lab-directory.ts'
import { recordOf } from './marks.ts'

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-journal-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const FIRST: JournalEntry = { kind: 'lab', name: 'x', id: 'abc', pid: 1, startTime: '7' }

describe('lab/journal', () => {
  it('an entry is readable before the hook hears of it: nothing is made that is not announced', () => {
    const path = join(folder, 'journal')
    const seen: number[] = []
    using journal = new LabJournal(path, () => seen.push(readJournal(path).length))
    journal.write(FIRST)
    journal.write({ kind: 'namespace', name: 'x-a' })
    expect(seen).toEqual([1, 2])
  })

  it('a line that a crash has torn is passed over, and the next one is not lost with it', () => {
    const path = join(folder, 'journal')
    {
      using journal = new LabJournal(path)
      journal.write(FIRST)
    }
    appendFileSync(path, '{"kind":"names')
    using journal = new LabJournal(path)
    journal.write({ kind: 'up' })
    expect(readJournal(path).map(entry => entry.kind)).toEqual(['lab', 'up'])
    expect(readJournal(join(folder, 'none'))).toEqual([])
  })

  it('a follower gets each entry once, and a half-written one when it is complete', () => {
    const path = join(folder, 'journal')
    using journal = new LabJournal(path)
    journal.write(FIRST)
    const tail = new JournalTail(path, 'end')
    journal.write({ kind: 'namespace', name: 'ä' })
    appendFileSync(path, '{"kind":')
    expect(tail.read()).toEqual([{ kind: 'namespace', name: 'ä' }])
    appendFileSync(path, '"up"}\n')
    expect([tail.read(), tail.read()]).toEqual([[{ kind: 'up' }], []])
    tail.close()
  })

  it('a new reader needs only the checkpoint and the entries after it', () => {
    const [path, copy] = [join(folder, 'journal'), join(folder, 'copy')]
    using journal = new LabJournal(path)
    journal.write(FIRST)
    journal.write({ kind: 'up' })
    journal.write({ kind: 'fault', what: 'as in the file', value: undefined })
    journal.write({ kind: 'fault', what: 'long', value: 'ä'.repeat(200_000) })
    journal.write({ kind: 'fault', what: 'long', value: null })
    const early = readSummary(path)
    for (let pid = 0; pid < 3_000; pid++) {
      journal.write({ kind: 'pid', node: 'a', pid, startTime: '1' })
      journal.write({ kind: 'stopped', node: 'a' })
    }
    const whole = summarize(readJournal(path))
    expect(readSummary(path)).toEqual(whole)
    expect([early.stopped.size, whole.allProcesses.length]).toEqual([0, 2])
    writeFileSync(copy, readFileSync(path).fill(0, 4_096, readFileSync(path).length - CHECKPOINT_BYTES - 100))
    copyFileSync(checkpointPath(path), checkpointPath(copy))
    expect(readSummary(copy)).toStrictEqual(whole)
    expect(readJournal(copy).slice(0, 2)).toEqual([FIRST, { kind: 'up' }])
    writeFileSync(path, readFileSync(copy, 'latin1').replace('"abc"', '"new"').replace('"up"', '"no"'))
    expect(readSummary(path)).toMatchObject({ id: 'new', up: false })
  })

  it('sums up: the latest process of a node, who was ended on purpose, the latest fault of a kind', () => {
    const summary = summarize([
      FIRST,
      { kind: 'namespace', name: 'x-a' },
      { kind: 'process', node: 'a' },
      { kind: 'pid', node: 'a', pid: 10, startTime: '1' },
      { kind: 'up' },
      { kind: 'stopped', node: 'a' },
      { kind: 'process', node: 'a' },
      { kind: 'pid', node: 'a', pid: 11, startTime: '2' },
      { kind: 'stopped', node: 'b' },
      { kind: 'fault', what: 'link l', value: 'down' },
      { kind: 'fault', what: 'link l', value: 'up' },
    ])
    expect(summary).toMatchObject({ id: 'abc', up: true, owner: { pid: 1 }, namespaces: ['x-a'] })
    expect(summary.processes.get('a')).toEqual({ pid: 11, startTime: '2' })
    expect(summary.allProcesses.map(one => one.pid)).toEqual([10, 11])
    expect([...summary.stopped]).toEqual(['b'])
    expect(summary.faults.get('link l')).toBe('up')
  })
})

describe('lab/lab-directory', () => {
  const owner = recordOf(process.pid)!

  it("only one command gets a lab's name, and its folder never is without a journal", () => {
    const directory = new LabDirectory('x', folder)
    expect(directory.claim(FIRST, owner)).toBe(true)
    expect(new LabDirectory('x', folder).claim(FIRST, owner)).toBe(false)
    expect(readJournal(directory.journal)).toEqual([FIRST])
    expect(knownLabs(folder)).toEqual(['x'])
    directory.remove()
    directory.remove()
    expect(knownLabs(folder)).toEqual([])
  })

  it('claims of dead commands are removed, those of living ones are not', () => {
    const path = join(folder, `.claim-${owner.pid}-${owner.startTime}-x`)
    const dead = join(folder, `.claim-${owner.pid}-1-y`)
    for (const one of [path, dead]) {
      mkdirSync(one)
      new LabJournal(join(one, 'journal')).close()
    }
    expect(removeStaleClaims(folder)).toBe(1)
    expect(removeStaleClaims(folder)).toBe(0)
  })
})
