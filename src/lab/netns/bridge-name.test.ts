import { describe, expect, it } from 'vitest'
import { bridgeName } from './bridge-name.ts'

describe('lab/bridge-name', () => {
  it('names no two parts of segments alike, and none longer than the kernel takes', () => {
    const segments = ['lan', 'accounting-lan1', 'accounting-lan2', 'accounting-la'].map(name => ({ name }))
    const names = segments.flatMap(segment => [0, 1, 9, 10, 255].map(part => bridgeName(segment, part)))
    expect(new Set(names).size).toBe(names.length)
    for (const name of names) expect(name).toMatch(/^[\w.-]{1,15}$/)
    expect(names.slice(0, 2)).toEqual(['lan', 'lan.p1'])
  })
})
