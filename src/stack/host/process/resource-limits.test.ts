import { describe, expect, it } from 'vitest'
import { cpuQuota } from './resource-limits.ts'

const quotaOf = (groups: string, files: Record<string, string>): number =>
  cpuQuota(path =>
    path === '/proc/self/cgroup' ? groups : (files[path.replace(/^\/sys\/fs\/cgroup\/+/, '')] ?? ''),
  )

describe('the CPU quota', () => {
  it('is that of a container, which sees its group as the root', () => {
    expect(quotaOf('0::/\n', { 'cpu.max': '150000 100000\n' })).toBe(1.5)
    const files = { 'cpu,cpuacct/cpu.cfs_quota_us': '50000\n', 'cpu,cpuacct/cpu.cfs_period_us': '100000\n' }
    expect(quotaOf('5:cpuset:/docker/1f\n4:cpu,cpuacct:/docker/1f\n', files)).toBe(0.5)
  })

  it('is the smallest among a group and its parents', () => {
    const files = {
      'a/b/c/cpu.max': 'max 100000\n',
      'a/b/cpu.max': '40000 10000\n',
      'a/cpu.max': '2000 1000\n',
    }
    expect(quotaOf('0::/a/b/c\n', files)).toBe(2)
  })

  it('is infinite without a limit, and without control groups', () => {
    const files = { 'cpu/cpu.cfs_quota_us': '-1\n', 'cpu/cpu.cfs_period_us': '100000\n' }
    expect([quotaOf('1:cpu:/\n0::/\n', files), quotaOf('', {})]).toEqual([Infinity, Infinity])
  })
})
