/** One chart, with a legend that has its values at the pointer or at the page's moment. */
import { effect, signal } from '@preact/signals'
import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type UPlot from 'uplot'
import { theme } from '../header.tsx'
import { isPresenting, now } from '../state.ts'
import { type ChartProps, dataOf, optionsOf } from './drawing.ts'
import { pointedSeconds, showsConnections } from './state.ts'

/** uPlot sets up `Intl` as it loads, which would delay the page's start. */
const library = signal<typeof UPlot | null>(null)
effect(() => {
  if (showsConnections.value) void import('uplot').then(loaded => (library.value = loaded.default))
})

const systemThemeChanges = signal(0)
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => systemThemeChanges.value++)

function Legend({ chart, answer }: ChartProps): VNode {
  const seconds = pointedSeconds.value ?? now.value?.moment.seconds ?? 0
  const at = answer.seconds.findLastIndex(one => one <= seconds)
  return (
    <figcaption>
      <b>{chart.title}</b>
      {chart.curves.map(({ label, colour, shape, values, text = chart.text }) => (
        <span key={label} data-shape={shape} style={{ '--curve': `var(--${colour})` }}>
          {label} <data>{values[at] == null ? '–' : text(values[at])}</data>
        </span>
      ))}
    </figcaption>
  )
}

export function Chart(props: ChartProps): VNode {
  const host = useRef<HTMLDivElement>(null)
  const plot = useRef<UPlot | null>(null)
  const latest = useRef(props)
  latest.current = props
  useLayoutEffect(() => {
    if (library.value === null) return
    const element = host.current!
    const options = optionsOf(element, () => latest.current)
    const made = new library.value(options, dataOf(props), element)
    const sizes = new ResizeObserver(() =>
      made.setSize({ width: element.clientWidth, height: element.clientHeight }),
    )
    sizes.observe(element)
    plot.current = made
    return () => {
      sizes.disconnect()
      made.destroy()
    }
  }, [
    library.value,
    theme.value,
    systemThemeChanges.value,
    isPresenting.value && innerWidth,
    props.chart.curves.length,
  ])
  useLayoutEffect(() => plot.current?.setData(dataOf(props)), [props.answer])
  return (
    <figure>
      <Legend {...props} />
      <div ref={host} aria-hidden="true" />
    </figure>
  )
}
