import type { Verdict } from '../../../../domain/evidence/report/report.js'
import type { CellState } from '../../../../domain/rotation/cell.js'
import { type Markup, markup } from '../markup.js'

/** Each state has a shape of its own, so that no colour is needed to tell them apart. */
const SHAPES = {
  new: markup`<circle cx="8" cy="8" r="7" class="fill"/><path d="M4.6 8.3l2.3 2.3 4.6-4.9" class="cut"/>`,
  old: markup`<circle cx="8" cy="8" r="6" class="line"/>`,
  other: markup`<path d="M8 1.2L14.8 8 8 14.8 1.2 8z" class="line"/>`,
  locked: markup`<path d="M2 7h12v8H2z" class="fill"/><path d="M4.8 7V4.7a3.2 3.2 0 016.4 0V7" class="line"/>`,
  absent: markup`<path d="M3.5 3.5l9 9m0-9l-9 9" class="line"/>`,
  unreachable: markup`<circle cx="8" cy="8" r="6" class="line" stroke-dasharray="2.4 2.3"/>`,
  unknown: markup`<path d="M5 5.6a3 3 0 113.9 2.9c-.6.2-.9.6-.9 1.2v.6M8 13v.6" class="line"/>`,
} as const satisfies Readonly<Record<CellState, Markup>>

const VERDICTS = {
  done: markup`<circle cx="16" cy="16" r="15" class="fill"/><path d="M9 16.6l4.8 4.8L23.4 11" class="cut"/>`,
  owed: markup`<path d="M16 2L31 29H1z" class="fill"/><path d="M16 11v9m0 3.6v.4" class="cut"/>`,
  open: markup`<rect x="1" y="1" width="30" height="30" rx="5" class="fill"/><path d="M11.5 9.5v13m9-13v13" class="cut"/>`,
} as const satisfies Readonly<Record<Verdict['standing'], Markup>>

/** The shapes that occur, to be shown by `shape`. */
export const shapeStore = (states: Iterable<CellState>): Markup =>
  markup`<svg width="0" height="0" class="store" aria-hidden="true">${[...states].map((state) => markup`<symbol id="${state}" viewBox="0 0 16 16">${SHAPES[state]}</symbol>`)}</svg>`

/** The shape of a state; its word stands beside it. */
export const shape = (state: CellState): Markup =>
  markup`<svg class="shape ${state}" aria-hidden="true"><use href="#${state}"/></svg>`

export const verdictShape = (standing: Verdict['standing']): Markup =>
  markup`<svg class="sign" viewBox="0 0 32 32" aria-hidden="true">${VERDICTS[standing]}</svg>`
