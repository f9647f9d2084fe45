// Looks at the built site as readers do: `npm run check` after `npm run build`. Each page at the width of a telephone (360 px), with its links, and the search.
// Needs Chromium on the PATH. Ends with status 1 and a line for each fault.
import { createServer } from 'node:http'
import { execFileSync } from 'node:child_process'
import { readFile, readdir } from 'node:fs/promises'
import { extname, join } from 'node:path'
import { chromium } from 'playwright-core'

const site = join(import.meta.dirname, '../../artifacts/site')
const types = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css', '.json': 'application/json', '.png': 'image/png' }
const server = createServer(async (request, response) => {
  const path = decodeURIComponent(new URL(request.url, 'http://site').pathname)
  try {
    const bytes = await readFile(join(site, path.endsWith('/') ? path + 'index.html' : path))
    response.writeHead(200, { 'content-type': types[extname(path)] ?? 'text/html' }).end(bytes)
  } catch {
    response.writeHead(404).end()
  }
})
await new Promise((listening) => server.listen(0, '127.0.0.1', listening))
const home = `http://127.0.0.1:${server.address().port}`
const faults = new Set()
const program = execFileSync('sh', ['-c', 'command -v chromium || command -v google-chrome'], { encoding: 'utf8' }).trim()
const browser = await chromium.launch({ executablePath: program, args: ['--disable-background-networking'] })
const page = await (await browser.newContext({ viewport: { width: 360, height: 740 } })).newPage()
page.on('request', (request) => {
  if (!request.url().startsWith(home) && !request.url().startsWith('data:')) faults.add(`${page.url()} asks ${request.url()}`)
})
page.on('response', (response) => {
  if (response.status() >= 400) faults.add(`${page.url()} asks for ${response.url()}, which is not there`)
})

const pages = (await readdir(site, { recursive: true })).filter((name) => name.endsWith('.html') && name !== '404.html').sort()
const anchors = new Map()
const links = []
for (const name of pages) {
  await page.goto(`${home}/${name}`, { waitUntil: 'networkidle' })
  // On a busy machine, the network can be idle before the page is parsed.
  await page.waitForLoadState('load')
  const seen = await page.evaluate(() => ({
    width: document.documentElement.scrollWidth,
    ids: [...document.querySelectorAll('[id]')].map((element) => element.id),
    links: [...document.querySelectorAll('.vp-doc a[href]')].map((link) => link.href),
  }))
  if (seen.width > 360) faults.add(`${name} is ${seen.width} px wide on a telephone of 360 px`)
  anchors.set(`/${name}`, seen.ids)
  for (const link of seen.links) links.push([name, link])
}
for (const [name, link] of links) {
  const { origin, pathname, hash } = new URL(link)
  const target = pathname.endsWith('/') ? pathname + 'index.html' : pathname
  if (origin !== home) continue
  if (extname(target) === '.html' && !anchors.has(target)) faults.add(`${name} has a link to ${pathname}, which is not there`)
  else if (hash && anchors.has(target) && !anchors.get(target).includes(decodeURIComponent(hash.slice(1)))) faults.add(`${name} has a link to ${pathname}${hash}: the page has no such place`)
}

await page.goto(`${home}/index.html`, { waitUntil: 'networkidle' })
const listed = await page.locator('.VPSidebar a[href]').evaluateAll((all) => all.map((link) => link.pathname))
for (const name of pages) {
  if (!name.endsWith('index.html') && !listed.includes(`/${name}`)) faults.add(`${name} is missing from the sidebar`)
}

await page.locator('.VPNavBarSearch button').click()
await page.locator('.VPLocalSearchBox input').fill('NOT_ENOUGH_REPLICAS')
const results = page.locator('.VPLocalSearchBox .result')
await results.first().waitFor({ timeout: 10_000 }).catch(() => undefined)
const found = await results.evaluateAll((all) => all.map((result) => result.getAttribute('href')))
if (!found.some((href) => href.startsWith('/docs/reference/errors.html'))) faults.add(`A search for NOT_ENOUGH_REPLICAS does not find its row, but ${found.join(', ') || 'nothing'}`)

await browser.close()
server.close()
for (const fault of faults) console.log(fault)
console.log(`${pages.length} pages and ${links.length} links were looked at, ${faults.size} faults`)
process.exit(faults.size === 0 ? 0 : 1)
