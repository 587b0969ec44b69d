// Runs rslock as `peers` asks; its beginning says how.

use rslock::LockManager;
use std::time::{Duration, Instant};

async fn work(
    locks: LockManager,
    stem: String,
    worker: usize,
    start: Instant,
    end: f64,
    hold: u64,
    new_names: bool,
    pause: u64,
) -> String {
    let mut lines = String::new();
    let mut wanted = 0;
    let mut cycle = 0;
    while start.elapsed().as_secs_f64() < end {
        cycle += 1;
        let name = if new_names && (pause == 0 || cycle % 10 != 0) {
            format!("{stem}:{cycle}")
        } else {
            stem.clone()
        };
        let guard = match locks.acquire(name.as_str(), Duration::from_secs(10)).await {
            Ok(guard) => guard,
            Err(error) => {
                lines += &format!("error {error}\n");
                continue;
            }
        };
        let held = start.elapsed().as_micros();
        if hold + pause > 0 {
            tokio::time::sleep(Duration::from_millis(hold + pause)).await;
        }
        let left = start.elapsed().as_micros();
        guard.release().await;
        let ended = start.elapsed().as_micros();
        lines += &format!("lock {worker} {wanted} {held} {left} {ended}\n");
        if pause > 0 {
            tokio::time::sleep(Duration::from_millis(pause)).await;
        }
        wanted = start.elapsed().as_micros();
    }
    lines
}

#[tokio::main]
async fn main() {
    // rslock has no option for how long it waits for a reply: 500 ms.
    let locks = LockManager::new(std::env::args().skip(3).collect::<Vec<_>>());
    println!("ready");
    for line in std::io::stdin().lines() {
        let line = line.unwrap();
        let words: Vec<&str> = line.split(' ').collect();
        let end: f64 = words[2].parse().unwrap();
        let hold: u64 = words[3].parse().unwrap();
        let new_names = words[4] == "1";
        let pause: u64 = words[5].parse().unwrap();
        let start = Instant::now();
        let tasks: Vec<_> = (0..words[1].parse().unwrap())
            .map(|i| {
                let name = if hold > 0 {
                    words[0].to_string()
                } else {
                    format!("{}{i}", words[0])
                };
                let locks = locks.clone();
                tokio::spawn(work(locks, name, i, start, end, hold, new_names, pause))
            })
            .collect();
        for task in tasks {
            print!("{}", task.await.unwrap());
        }
        println!("done");
    }
}
