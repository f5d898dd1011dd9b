// A Jest setup file for postgrest-js.sh. It accepts a snapshot that differs only in the order of rows, if the last request had no
// order parameter at any level, and lists the test in reordered.txt.
const fs = require('fs')
const Builder = require('./src/PostgrestBuilder').default

let request
const then = Builder.prototype.then
Builder.prototype.then = function (...args) {
  request = this
  return then.apply(this, args)
}

// sortJSON consumes one value from the lines of a snapshot, and returns it with its arrays of objects sorted.
function sortJSON(lines) {
  const first = lines.shift()
  if (!/[[{]$/.test(first)) return first
  const members = []
  while (lines.length && !/^\s*[\]}],?$/.test(lines[0])) members.push(sortJSON(lines))
  if (members.every((member) => /^\s*Object \{/.test(member))) members.sort()
  return [first, ...members, lines.shift()].join('\n')
}

function sortRows(snapshot) {
  if (request.headers.get('Accept') === 'text/csv') {
    return snapshot.replace(/("data": ".*\n)([^]*)(?=",\n  "error")/, (_, header, rows) => header + rows.split('\n').sort().join('\n'))
  }
  const lines = snapshot.split('\n')
  return sortJSON(lines) + lines.join('\n')
}

const unordered = () => request && ![...request.url.searchParams.keys()].some((name) => /(^|\.)order$/.test(name))

let test = 0 // names are not unique
beforeEach(() => {
  request = undefined
  test++
})

beforeAll(() => {
  const { snapshotState, testPath } = expect.getState()
  const match = snapshotState.match.bind(snapshotState)
  snapshotState.match = (options) => {
    const result = match(options)
    if (result.pass || !result.expected || !unordered() || sortRows(result.actual) !== sortRows(result.expected)) return result
    fs.appendFileSync('reordered.txt', `${testPath}:${test}\n`)
    return { ...result, pass: true }
  }
})
