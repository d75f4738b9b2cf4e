// @module-tag long
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { computeSplits } from '../job/splits.ts'
import { type Functions, shellWordIn } from '../steps/functions.ts'
import { programCombine, programMapper, programReducer } from '../steps/program-steps.ts'
import { decodeText, encode } from '../text.ts'
import { MemorySource, type Sink } from './bytes-source.ts'
import { eachLine, readLineBatches } from './lines.ts'
import { type JobSteps, type MapResult, runMap, runReduce, stepsOf } from './task.ts'

class Memory implements Sink {
  private readonly written: Buffer[] = []

  write(bytes: Uint8Array): void {
    this.written.push(Buffer.from(bytes))
  }

  get all(): Buffer {
    return Buffer.concat(this.written)
  }
}

interface Way {
  readonly maps?: number
  readonly reduces?: number
}

/** All tasks of a job, one after the other. */
async function run(steps: JobSteps, texts: readonly (string | Buffer)[], way: Way = {}): Promise<string[]> {
  const { maps = 1, reduces = 1 } = way
  const inputs = texts.map(text => Buffer.from(text as string))
  const done: { result: MapResult; bytes: Buffer }[] = []
  for (const { file, start, end } of computeSplits(
    inputs.map(({ length: size }, path) => ({ path: `${path}`, size })),
    maps,
  )) {
    const sink = new Memory()
    const origin = { file: `file${file}`, input: file }
    const order = { input: new MemorySource(inputs[file]!), start, end, origin, reduces, skip: [] }
    const result = await runMap(steps, order, sink)
    done.push({ result, bytes: sink.all })
  }
  if (reduces === 0) return done.map(({ bytes }) => bytes.toString('latin1'))
  const outputs: string[] = []
  for (let reduce = 0; reduce < reduces; reduce++) {
    const runs = done.flatMap(({ result, bytes }) =>
      result.parts
        .filter(({ partition }) => partition === reduce)
        .map(({ offset, size }) => ({ source: new MemorySource(bytes), offset, size })),
    )
    const sink = new Memory()
    await runReduce(steps, runs, [], sink)
    outputs.push(sink.all.toString('latin1'))
  }
  return outputs
}

const words: Functions = {
  map: (line, emit) => {
    for (const word of line.split(/[^A-Za-z]+/)) if (word !== '') emit(word, 1)
  },
  reduce: 'sum',
}
const bytesOfWords: Functions = {
  mapBytes: (bytes, from, to, emit) => {
    let start = -1
    for (let at = from; at <= to; at++) {
      const letter = at < to ? bytes[at]! | 32 : 0
      const isLetter = letter >= 97 && letter <= 122
      if (isLetter && start < 0) start = at
      if (!isLetter && start >= 0) {
        emit.bytes(bytes, start, at, 1)
        start = -1
      }
    }
  },
  reduce: 'sum',
}
const general: Functions = {
  map: words.map!,
  reduce: (key, values, emit) => {
    let sum = 0
    for (const value of values) sum += Number(value)
    emit(key, sum)
  },
}
const AWK = `awk '{n=split($0,w,/[^A-Za-z]+/);for(i=1;i<=n;i++)if(w[i]!="")print w[i] "\\t1"}'`
const SUM = `awk -F'\\t' '{if(NR>1&&$1!=k){print k "\\t" s;s=0}k=$1;s+=$2}END{print k "\\t" s}'`
const programs: JobSteps = {
  ...stepsOf({ map: () => {} }),
  isProgram: true,
  isProgramReducer: true,
  mapper: programMapper(AWK),
  reducer: programReducer(SUM.replaceAll("-F'\\t'", "-F'\t'")),
}

const TEXT = Array.from(
  { length: 3_000 },
  (_, at) => `the word${'abc'[at % 3]} of ${'x'.repeat(at % 37)} and, the end`,
).join('\n')

function counted(text: string): string {
  const counts = new Map<string, number>()
  for (const word of text.split(/[^A-Za-z]+/)) if (word !== '') counts.set(word, (counts.get(word) ?? 0) + 1)
  return [...counts]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([word, count]) => `${word}\t${count}\n`)
    .join('')
}

describe('mapreduce/task/task', () => {
  it.each([
    ['a function for each line', stepsOf(words)],
    ['a function over bytes', stepsOf(bytesOfWords)],
    ['a reduce function', stepsOf(general)],
    ['a reduce function that combines', stepsOf(general, true)],
    ['programs', programs],
    ['programs that combine', { ...programs, combine: programCombine(SUM.replaceAll("-F'\\t'", "-F'\t'")) }],
  ])('%s: the same result for any number of maps and reduces', async (_, steps) => {
    const expected = counted(TEXT)
    for (const maps of [1, 2, 7]) expect(await run(steps, [TEXT], { maps })).toEqual([expected])
    const [one, two, three] = await run(steps, [TEXT], { maps: 3, reduces: 3 })
    const lines = [one, two, three].flatMap(text => text!.split('\n').slice(0, -1))
    expect(`${lines.toSorted().join('\n')}\n`).toBe(expected)
    expect(await run(steps, [''], { maps: 3, reduces: 2 })).toEqual(['', ''])
  })

  it('lines end with LF, CR or CRLF, and belong to one part, wherever it is cut', async () => {
    const keep: Functions = { map: (line, emit) => emit(line) }
    const text = 'a\r\nb\rcc\n\r\n\nlast'
    for (let maps = 1; maps <= text.length; maps++)
      expect((await run(stepsOf(keep), [text], { maps, reduces: 0 })).join('')).toBe('a\nb\ncc\n\n\nlast\n')
  })

  it('a program gives the same as with Hadoop: a tab behind a key alone, bytes as they are, sorted as bytes', async () => {
    const steps: JobSteps = { ...programs, mapper: programMapper('cat'), reducer: programReducer('cat') }
    const text = Buffer.from('b\t2\n\xff\xfe\t\x00\nb\t1\nkey\na b\t1\na\t1\na\x01\t1\n', 'latin1')
    const sorted = 'a\t1\na\x01\t1\na b\t1\nb\t2\nb\t1\nkey\t\n\xff\xfe\t\x00\n'
    expect(await run(steps, [text])).toEqual([sorted])
    expect(await run(steps, ['one\r\ntwo'], { reduces: 0 })).toEqual(['one\t\ntwo\t\n'])
  })

  it('a map function learns which input a line comes from: a join', async () => {
    const join: Functions = {
      map: (line, emit, { input }) => {
        const [key, value] = line.split('\t')
        emit(key!, `${input} ${value}`)
      },
      reduce: (key, values, emit) => emit(key, [...values].join(', ')),
    }
    expect(await run(stepsOf(join), ['ann\t3\nbob\t4\n', 'bob\tparis\nann\trome\n'])).toEqual([
      'ann\t0 3, 1 rome\nbob\t0 4, 1 paris\n',
    ])
  })

  it('sums, least and greatest numbers of many keys, short, long, and the same at their beginning', async () => {
    const lines = Array.from({ length: 150_000 }, (_, at) => `${'x'.repeat(at % 19)}${at % 90_000}`)
    for (const [reduce, of] of [
      ['sum', (a: number, b: number) => a + b],
      ['min', Math.min],
      ['max', Math.max],
    ] as const) {
      const expected = new Map<string, number>()
      for (const [at, line] of lines.entries()) {
        const before = expected.get(line)
        expected.set(line, before === undefined ? at : of(before, at))
      }
      let at = 0
      const mapBytes: Functions['mapBytes'] = (bytes, from, to, emit) => {
        for (let start = from; start < to;) {
          const end = bytes.indexOf(10, start)
          emit.bytes(bytes, start, end, at++)
          start = end + 1
        }
      }
      const [output] = await run(stepsOf({ mapBytes, reduce }), [`${lines.join('\n')}\n`])
      const sorted = [...expected]
        .map(([key, value]) => `${key}\t${value}\n`)
        .toSorted((a, b) => {
          const [left, right] = [a, b].map(line => line.slice(0, line.indexOf('\t')))
          return left! < right! ? -1 : 1
        })
      expect(output === sorted.join(''), reduce).toBe(true)
    }
  })

  it('one giant key: reduce reads its values one after the other', async () => {
    const giant: Functions = {
      map: (line, emit) => emit('all', line),
      reduce: (key, values, emit) => {
        let count = 0
        for (const _ of values) count++
        emit(key, count)
      },
    }
    const text = 'x'.repeat(99).concat('\n').repeat(20_000)
    expect((await run(stepsOf(giant), [text], { maps: 3, reduces: 2 })).join('')).toBe('all\t20000\n')
    const first: Functions = { ...giant, reduce: (key, values, emit) => emit(key, [...values][0]!.length) }
    expect((await run(stepsOf(first), [text], { maps: 3 })).join('')).toBe('all\t99\n')
  })

  it.each([
    ['a function', stepsOf({ map: line => void (line === 'bad 4321' && fail()) })],
    [
      'a function over bytes',
      stepsOf({
        mapBytes: (bytes, from, to) =>
          void (Buffer.from(bytes.subarray(from, to)).includes('bad 4321') && fail()),
      }),
    ],
    ['a program', { ...programs, mapper: programMapper(`awk '/bad 4321/{exit 3}'`) }],
  ])('%s fails at a line: it is named', async (_, steps) => {
    const text = Array.from({ length: 9_000 }, (_, at) => `bad ${at}\n`).join('')
    const order = { start: 0, end: text.length, reduces: 1, skip: [], origin: { file: 'f', input: 0 } }
    const input = new MemorySource(Buffer.from(text))
    const position = text.indexOf('bad 4321')
    await expect(runMap(steps, { ...order, input }, new Memory())).rejects.toMatchObject({
      position,
      text: 'bad 4321',
    })
    await runMap(steps, { ...order, input, skip: [position] }, new Memory())
  })

  it.each([
    [
      'a function',
      stepsOf({ map: (line, emit) => emit(line), reduce: key => void (key === 'k77' && fail()) }),
    ],
    [
      'a function that combines',
      stepsOf({ map: (line, emit) => emit(line), combine: key => void (key === 'k77' && fail()) }),
    ],
    [
      'a program',
      { ...programs, mapper: programMapper('cat'), reducer: programReducer(`awk '/^k77\t/{exit 3}{print}'`) },
    ],
    [
      'a sum that is too large',
      stepsOf({ map: (line, emit) => emit(line, line === 'k77' ? 2 ** 53 - 1 : 1), reduce: 'sum' }),
    ],
  ])('%s fails at a key: it is named', async (_, steps) => {
    const text = Array.from({ length: 2_000 }, (_, at) => `k${at % 1_000}\n`).join('')
    await expect(run(steps, [text], { maps: 2 })).rejects.toMatchObject({ position: -1, text: 'k77' })
  })

  it.each([
    ['a key with a tab', '7\t', 1],
    ['no number', '7', 'x'],
  ])('what a sum cannot take names its line: %s', async (_, key, value) => {
    const text = '1\n2\n7\n3\n'
    const mapBytes: Functions['mapBytes'] = (bytes, from, to, emit) => {
      for (let at = from; at < to; at += 2)
        if (bytes[at] === 55) emit.bytes(Buffer.from(key), 0, key.length, value)
        else emit.bytes(bytes, at, at + 1, 1)
    }
    const map: Functions['map'] = (line, emit) => (line === '7' ? emit(key, value) : emit(line, 1))
    for (const functions of [{ mapBytes }, { map }])
      await expect(run(stepsOf({ ...functions, reduce: 'sum' }), [text])).rejects.toMatchObject({
        ...{ position: 4, text: '7' },
      })
    const mapper = programMapper(`sed 's/7/${key}\\t${value}/;t;s/$/\\t1/'`)
    const program = { ...stepsOf({ map, reduce: 'sum' }), isProgram: true, mapper }
    if (value === 'x') await expect(run(program, [text])).rejects.toMatchObject({ position: 4, text: '7' })
  })

  it('a program that fails without any line, too, fails at none', async () => {
    const grep = {
      ...programs,
      mapper: programMapper('grep nothing'),
      reducer: programReducer('grep nothing'),
    }
    const failure = await run(grep, ['a\nb\n']).catch(error => error)
    expect(failure.message).toBe('grep nothing ended with exit code 1')
    const reducing = { ...programs, mapper: programMapper('cat'), reducer: programReducer('grep nothing') }
    expect((await run(reducing, ['a\nb\n']).catch(error => error)).message).toBe(failure.message)
  })

  it('the mark that some programs put before UTF-8 belongs to no key', async () => {
    const keep = stepsOf({ map: (line, emit) => emit(line) })
    expect(await run(keep, ['\ufeffa\n\ufeffb\n'])).toEqual([
      Buffer.from('a\t\n\ufeffb\t\n').toString('latin1'),
    ])
  })

  it('refuses functions that would give their records too late', async () => {
    const emit: Functions['map'] = (line, emit) => emit(line)
    for (const [name, steps] of Object.entries({
      map: { map: async (line, emit) => emit(line) },
      mapBytes: { mapBytes: async () => {} },
      reduce: { map: emit, reduce: async () => {} },
      combine: { map: emit, combine: async () => {} },
    } satisfies Record<string, Functions>))
      await expect(run(stepsOf(steps), ['x'])).rejects.toThrow(`${name} gives a promise`)
  })

  it.each([
    ['grep 404 | wc -l', '|'],
    ['sort <in >out', '<in'],
    ['cat && true', '&&'],
    ["awk -F '|' '{ print $1 }'", null],
    ['sh -c "a | b"', null],
    ['head -n 1', null],
  ])('%s: what only a shell understands is %s', (command, word) => {
    expect(shellWordIn(command)).toBe(word)
  })

  it('refuses what would not come back as it was', async () => {
    const thing = { a: 1 } as unknown as string
    for (const [key, value] of [[thing], ['a', thing]])
      await expect(run(stepsOf({ map: (_, emit) => emit(key!, value) }), ['x'])).rejects.toThrow(
        'is an object',
      )
    const emits = (key: string, value: string): JobSteps => stepsOf({ map: (_, emit) => emit(key, value) })
    await expect(run(emits('a\tb', ''), ['x'])).rejects.toThrow('key has a tab')
    await expect(run(emits('a', 'b\nc'), ['x'])).rejects.toThrow('line end')
    await expect(run(emits('a', 'b\nc'), ['x'], { reduces: 0 })).rejects.toThrow('line end')
    await expect(run(stepsOf({ map: (_, emit) => emit('a', 'b'), reduce: 'sum' }), ['x'])).rejects.toThrow(
      'sum needs numbers, and got "b"',
    )
  })
})

function fail(): never {
  throw new Error('no')
}

describe('values and keys stay as they are', () => {
  const pairs = (reduce: Functions['reduce'] & {}): Functions => ({
    map: (line, emit) => emit(...(line.split(',') as [string, string])),
    reduce,
  })

  it.each([
    ['1700000000123456780', '1700000000123456789'],
    ['9007199254740992', '9007199254740993'],
    ['-9007199254740993', '-9007199254740992'],
    ['1700000000.123456788', '1700000000.123456789'],
    ['0.1', '0.10000000000000000001'],
    ['0', '1e-400'],
    ['99999999999999999999', '100000000000000000001'],
    ['5', '18446744073709551615'],
  ])('min is %s, and max %s', async (min, max) => {
    for (const [fold, right] of [
      ['min', min],
      ['max', max],
    ] as const)
      for (const texts of [[`k,${min}\nk,${max}\n`], [`k,${max}\nk,${min}\n`], [`k,${max}\n`, `k,${min}\n`]])
        expect(await run(stepsOf(pairs(fold)), texts)).toEqual([`k\t${right}\n`])
  })

  it('so with BigInt, and keys of bytes', async () => {
    const mapBytes: Functions['mapBytes'] = (bytes, from, _, emit) => {
      for (const value of [7, 2n ** 63n + 1n, 2n ** 63n]) emit.bytes(bytes, from, from + 1, value)
    }
    const got = await run(stepsOf({ mapBytes, reduce: 'max' }), [Buffer.of(0xfc)])
    expect(got).toEqual(['\xfc\t9223372036854775809\n'])
  })

  it.each(['k,9007199254740991\nk,2\nk,-5\n', 'k,1.00000000000000000001\n'])(
    'sum refuses to round %j',
    async text => {
      await expect(run(stepsOf(pairs('sum')), [text])).rejects.toThrow('sum adds whole numbers')
    },
  )

  const joining: Functions['reduce'] = (key, values, emit) => emit(key, [...values].join('+'))

  it.each([
    ['sum', stepsOf(pairs('sum')), 'M\xf6ller\t20\nM\xfcller\t101\n'],
    ['a function', stepsOf(pairs(joining), true), 'M\xf6ller\t20\nM\xfcller\t100+1\n'],
  ])('names from Windows stay apart with %s', async (_, steps, expected) => {
    const text = Buffer.from('M\xfcller,100\r\nM\xf6ller,20\r\nM\xfcller,1', 'latin1')
    expect(await run(steps, [text], { maps: 2 })).toEqual([expected])
  })

  it('any bytes come back from a string', async () => {
    const hard = ['c3bc', 'efbfbd', 'f09f9280', 'eda080', 'edb280', 'c080', 'f09f', 'f4908080']
    const piece = fc.oneof(
      fc.uint8Array({ maxLength: 4 }),
      fc.constantFrom(...hard.map(hex => Buffer.from(hex, 'hex'))),
    )
    await fc.assert(
      fc.property(fc.array(piece), chunks => {
        const bytes = Buffer.concat(chunks)
        expect(encode(decodeText(bytes, 0, bytes.length))).toEqual(bytes)
      }),
    )
  })

  it('lines come whole from a pipe, which cannot be read again', () => {
    const whole = new MemorySource(Buffer.from(`${'x'.repeat(9_999)}\n`.repeat(300)))
    let position = 0
    const read = (into: Uint8Array): number => {
      const count = whole.read(into.subarray(0, 4_096), position)
      position += count
      return count
    }
    const sizes: number[] = []
    const pipe = { size: Number.POSITIVE_INFINITY, read, close: () => {} }
    for (const batch of readLineBatches(pipe, 0, pipe.size))
      eachLine(batch, (from, to) => sizes.push(to - from))
    expect(sizes).toEqual(Array.from({ length: 300 }, () => 9_999))
  })
})
