//! Fails in the way that its argument names.
fn append_entry(how: &str, index: usize) {
    let entries: Vec<usize> = Vec::new();
    match how {
        "panic" => panic!("entry {index} is out of order"),
        "assert" => assert_eq!(index, 7, "the log has a gap"),
        "unwrap" => println!("{}", entries.get(index).unwrap()),
        "thread" => drop(std::thread::spawn(move || append_entry("panic", index)).join()),
        _ => {}
    }
}

fn main() {
    let words: Vec<String> = std::env::args().collect();
    append_entry(&words[1], words.len());
}
