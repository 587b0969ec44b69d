// Runs the scripts of a report as a browser would, and prints what it says. Elements and charts are
// stand-ins that take everything.
import { readFileSync } from 'node:fs';

const page = readFileSync(process.argv[2], 'utf8');
const [data, , ...scripts] = [...page.matchAll(/<script[^>]*>([^]*?)<\/script>/g)].map(match => match[1]);

class Element {
  clientWidth = 800;
  clientHeight = 30;
  appendChild(child) { return child; }
  replaceChildren() {}
  getContext() { return new Proxy({}, { get: () => () => {}, set: () => true }); }
}
const elements = { data: Object.assign(new Element(), { textContent: data }) };
const document = {
  getElementById: id => elements[id] ??= new Element(),
  createElement: () => new Element(),
};

let charts = 0;
const colors = {};
class uPlot {
  constructor(options, columns) {
    const [x, ...series] = columns;
    if (options.series.length !== columns.length || series.some(each => each.length !== x.length)) {
      throw new Error('a chart whose columns do not fit');
    }
    ++charts;
    for (const { label, stroke } of options.series) colors[label] = stroke;
  }
}

const browser = {
  document, uPlot, devicePixelRatio: 1, addEventListener() {},
  getComputedStyle: () => ({ getPropertyValue: name => name }),
  matchMedia: () => ({ addEventListener() {} }),
};
new Function(...Object.keys(browser), scripts.join('\n'))(...Object.values(browser));
console.log(JSON.stringify({ headline: elements.headline.textContent, lead: elements.lead.textContent, charts, colors }));
