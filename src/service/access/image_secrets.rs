//! Secrets with which another server gets one private image of this member, once. They are kept in memory only.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::secrets;
use seedbed_api::ApiError;
use seedbed_model::Key;

/// The other server may have to finish another download first.
const VALID_FOR: Duration = Duration::from_secs(3600);
/// The oldest secret goes when there are more.
const SECRETS_MAX: usize = 1024;

/// The unused secrets, the oldest first.
#[derive(Default)]
pub struct ImageSecrets(Mutex<VecDeque<ImageSecret>>);

struct ImageSecret {
    secret: String,
    image: Key,
    until: Instant,
}

impl ImageSecrets {
    /// A new secret for an image.
    ///
    /// # Errors
    /// When the system gives no random numbers.
    pub fn issue(&self, image: Key) -> Result<String, ApiError> {
        let (secret, mut all) = (secrets::random()?, self.0.lock());
        if all.len() == SECRETS_MAX {
            all.pop_front();
        }
        all.push_back(ImageSecret { secret: secret.clone(), image, until: Instant::now() + VALID_FOR });
        Ok(secret)
    }

    /// The image that a secret is for.
    pub fn image(&self, secret: &str) -> Option<Key> {
        self.0.lock().iter().find(|it| it.fits(secret)).map(|it| it.image.clone())
    }

    /// The same, and the secret is used up.
    pub fn redeem(&self, secret: &str) -> Option<Key> {
        let mut all = self.0.lock();
        let at = all.iter().position(|it| it.fits(secret))?;
        all.remove(at).map(|it| it.image)
    }
}

impl ImageSecret {
    fn fits(&self, secret: &str) -> bool {
        secrets::is_same(self.secret.as_bytes(), secret.as_bytes()) && Instant::now() < self.until
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_secret_is_good_once_and_for_an_hour() {
        let (all, image) = (ImageSecrets::default(), Key::new("image", "ab"));
        let [used, late] = [(); 2].map(|()| all.issue(image.clone()).expect("a secret"));
        assert_eq!([all.image(&used), all.redeem(&used), all.image(&late)], [(); 3].map(|()| Some(image.clone())));
        assert_eq!([all.image(&used), all.redeem(&used), all.image("")], [None, None, None]);
        tokio::time::advance(VALID_FOR).await;
        assert_eq!(all.redeem(&late), None);
    }
}
