/** The page of `putnext view`. */
import { render, type VNode } from 'preact'
import { secondsText } from './format.ts'
import { LabMap } from './map/map.tsx'
import { Plumbing } from './plumbing/plumbing.tsx'
import { problem } from './server.ts'
import { lab, now, plumbed } from './state.ts'
import { TimelinePanel } from './timeline/panel.tsx'
import { WhyPanel } from './timeline/why.tsx'

function Header(): VNode {
  return (
    <header>
      <h1>{lab.outline.name}</h1>
      <span>{lab.origin}</span>
      <span>{secondsText(now.value?.moment.seconds ?? 0)}</span>
      <span role="alert">{problem}</span>
    </header>
  )
}

function Page(): VNode {
  return (
    <>
      <Header />
      <main>
        <div class="stage">{plumbed.value === null ? <LabMap /> : <Plumbing node={plumbed.value} />}</div>
        <TimelinePanel />
        <WhyPanel />
      </main>
    </>
  )
}

render(<Page />, document.body)
