/** The page of fleets has four independent parts. Each has a test file, so that they can run side by side. */
import type { Page } from './shell.ts'

const PARTS = {
  tour: ['A tour of a hundred nodes'],
  consoles: ['Remote consoles', 'Power control'],
  boot: ['Network boot (PXE)', 'Boot a machine'],
  operation: ['Operate a centre', 'Metrics with mutual TLS', 'Back up', 'Restore'],
}

export const fleetPart = (name: keyof typeof PARTS): Pick<Page, 'path' | 'sections' | 'only'> => ({
  path: 'docs/operation/centre.md',
  sections: Object.values(PARTS).flat(),
  only: PARTS[name],
})
