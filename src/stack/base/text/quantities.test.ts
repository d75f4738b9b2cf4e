import { expect, it } from 'vitest'
import { parseBytes } from './quantities.ts'

it.each([
  ['65536', 65_536],
  ['512B', 512],
  ['64KiB', 65_536],
  ['64k', 65_536],
  ['8GiB', 8 * 1_024 ** 3],
  ['8Gi', 8 * 1_024 ** 3],
  ['8G', 8 * 1_024 ** 3],
  ['8 GB', 8_000_000_000],
  ['1.5MiB', 1_572_864],
  ['', Number.NaN],
  ['G', Number.NaN],
  ['8iB', Number.NaN],
  ['8Gb/s', Number.NaN],
  ['-1', Number.NaN],
])('base/size: %s', (text, bytes) => {
  expect(parseBytes(text)).toBe(bytes)
})
